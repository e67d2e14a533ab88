name: prepare
description: Prepares a Debian container with Rust for Muster's builds and tests, after the checkout.

outputs:
  cache-key:
    description: The key under which the gate saves its build, or nothing if the cache has it already.
    value: ${{ steps.cache.outputs.cache-hit != 'true' && steps.cache.outputs.cache-primary-key || '' }}

runs:
  using: composite
  steps:
    - name: Prepare git and Rust
      shell: bash
      run: |
        git config --global --add safe.directory '*'
        rustup component add clippy rustfmt
        rustup target add aarch64-unknown-linux-gnu
    - uses: actions/setup-node@v4
      with:
        node-version-file: api/console/package.json
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
    - id: cache
      uses: actions/cache/restore@v4
      with:
        path: |
          /usr/local/cargo/registry
          /var/tmp/cache/muster/rocksdb
          /var/tmp/cache/muster/releases
          /var/tmp/cache/muster/tools
          target/debug
        key: muster-${{ hashFiles('Cargo.lock', 'Cargo.toml', 'deploy/releases', 'deploy/build/*.sh') }}
        restore-keys: muster-
