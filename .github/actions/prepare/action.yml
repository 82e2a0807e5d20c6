name: Prepare the runner
description: Installs and allows what the suites need on Ubuntu.

runs:
  using: composite
  steps:
    - uses: actions/setup-node@v6
      with:
        node-version: 26
        package-manager-cache: false
    - name: Install micromamba and Debian's archive keys
      shell: bash
      run: |
        "$CONDA/bin/conda" create --yes --quiet --prefix "$RUNNER_TEMP/micromamba" \
          --override-channels --channel conda-forge micromamba
        sudo ln -s "$RUNNER_TEMP/micromamba/bin/micromamba" /usr/local/bin/micromamba
        sudo apt-get update -qq
        sudo apt-get install -qq --yes debian-archive-keyring
    - name: Let the tests use the checkout as other users, and run dhclient
      shell: bash
      run: |
        sudo git config --system --add safe.directory '*'
        chmod o+x "$HOME"
        # Ubuntu's AppArmor profile forbids the test's own hook script and lease files.
        sudo mkdir -p /etc/apparmor.d/disable
        sudo ln -sf /etc/apparmor.d/sbin.dhclient /etc/apparmor.d/disable/
        if [ -f /etc/apparmor.d/sbin.dhclient ]; then sudo apparmor_parser --remove /etc/apparmor.d/sbin.dhclient || true; fi
