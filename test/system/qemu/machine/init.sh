#!/busybox/sh
# The first process of the virtual machine. On the second serial port, it reads a line with a length
# and then a script of that length. It answers with the script's output, and a line with its exit code.
export PATH=/tools:/busybox
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs dev /dev
ln -s /proc/self/fd/0 /dev/stdin
echo /busybox/modprobe >/proc/sys/kernel/modprobe
exec <>/dev/ttyS1 >&0
stty raw -echo 115200
echo "@@exit 0"
while read -r length; do
  head -c "$length" >/tmp/script
  /tools/sh -e /tmp/script </dev/null >/tmp/output 2>&1
  code=$?
  cat /tmp/output
  echo "@@exit $code"
done
