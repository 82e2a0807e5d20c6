# The hub: certificates, Kubernetes' control plane and DNS.

new_key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)

create_authority() {
  [ ! -e "$run/api.conf" ] || return 0
  openssl req -x509 "${new_key[@]}" -subj /CN=cluster -days 365 \
    -keyout "$run/ca.key" -out "$run/ca.crt" 2>/dev/null
  openssl genrsa -out "$run/sa.key" 2048
  create_account admin admin system:masters
  create_account proxy system:kube-proxy proxies
  create_account api api servers IP:10.200.0.1,IP:10.96.0.1,DNS:kubernetes.default.svc
}

# create_account FILE USER GROUP [ALTERNATIVE_NAMES]: writes a key, a certificate and a kubeconfig.
create_account() {
  local file=$run/$1
  [ ! -e "$file.conf" ] || return 0
  openssl req -new "${new_key[@]}" -keyout "$file.key" -subj "/O=$3/CN=$2" \
    ${4:+-addext "subjectAltName=$4"} 2>/dev/null |
    openssl x509 -req -CA "$run/ca.crt" -CAkey "$run/ca.key" -days 365 -copy_extensions copy \
      -out "$file.crt" 2>/dev/null
  cat >"$file.conf" <<END
apiVersion: v1
kind: Config
current-context: test
contexts:
  - { name: test, context: { cluster: test, user: test } }
clusters:
  - name: test
    cluster: { server: "https://10.200.0.1:6443", certificate-authority: $run/ca.crt }
users:
  - name: test
    user: { client-certificate: $file.crt, client-key: $file.key }
END
}

# The hub holds the bridge, so the other machines have to be connected again.
start_hub() {
  local name
  for name in $(machines 'node*') outside hub; do power_off "$name"; done
  create_bridge
  power_on hub
}

run_hub() {
  supervise etcd --data-dir /var/lib/etcd --unsafe-no-fsync
  supervise kube-apiserver --etcd-servers http://127.0.0.1:2379 \
    --advertise-address 10.200.0.1 --service-cluster-ip-range 10.96.0.0/16,fd00:96::/112 \
    --allow-privileged --authorization-mode Node,RBAC --enable-admission-plugins NodeRestriction \
    --client-ca-file "$run/ca.crt" \
    --tls-cert-file "$run/api.crt" --tls-private-key-file "$run/api.key" \
    --kubelet-client-certificate "$run/admin.crt" --kubelet-client-key "$run/admin.key" \
    --kubelet-preferred-address-types InternalIP --enable-aggregator-routing \
    --service-account-issuer https://kubernetes.default.svc \
    --service-account-key-file "$run/sa.key" --service-account-signing-key-file "$run/sa.key"
  await "the API server" kubectl get --raw /readyz
  local controller=(--kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0)
  supervise kube-controller-manager "${controller[@]}" --kube-api-qps 100 \
    --root-ca-file "$run/ca.crt" --service-account-private-key-file "$run/sa.key" \
    --flex-volume-plugin-dir /var/lib/flex
  supervise kube-scheduler "${controller[@]}"
  cat >Corefile <<END
cluster.local {
  bind 10.200.0.1
  kubernetes {
    kubeconfig $KUBECONFIG test
  }
}
example.test {
  bind 10.200.0.1
  forward . 10.200.0.100
}
. {
  bind 10.200.0.1
  template ANY ANY {
    rcode NXDOMAIN
  }
}
END
  supervise coredns -conf Corefile
}
