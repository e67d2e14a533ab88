# Works from a fresh clone on Debian 12 with git, make, root and a Rust toolchain; what else is
# needed is installed by apt-get, which is announced first. `make build` leaves the binary at
# target/bin/muster, the tools that load and break a staging network at target/bin/muster-chaos.

SHELL := /bin/bash
# Cargo's own directory may be elsewhere (CI keeps it outside the clone).
cargo_target := $(abspath $(or $(CARGO_TARGET_DIR),target))
cargo := deploy/build/cargo.sh
# `make test LOCKED=--locked` refuses a Cargo.lock that is out of date.
LOCKED ?=

# What is installed and measured; the demo and the tests take the one with the checks that this one leaves out.
export MUSTER_BIN := $(CURDIR)/target/bin/muster
checked := $(cargo_target)/debug/muster
# An error says what was done and why it failed; the stack under it says nothing more.
export RUST_LIB_BACKTRACE ?= 0

.PHONY: build demo demo-stop deb release test test-api test-long test-package test-firmware test-systems test-upgrade proof rules sim chaos fuzz bench bench-dhcp bench-boot e2e-debian lint fmt clean setup setup-build setup-bench payload

# Each program takes minutes to link, so a target builds only those that it needs.
build_release = $(cargo) build $(LOCKED) --release --workspace

build: setup-build
	$(build_release) --bin muster --bin muster-chaos
	install -D -m 755 -t target/bin $(cargo_target)/release/muster $(cargo_target)/release/muster-chaos

# The Debian package, at target/package.
deb: build
	rm -rf target/package
	deploy/deb/build.sh target/bin/muster target/package

# What is published of a release, at target/release-artifacts: package, binary, SBOM, licences, checksums.
release: build
	rm -rf target/release-artifacts
	deploy/build/release.sh target/bin/muster target/release-artifacts

# The binary and the demo, with nothing that the tests compile once more: for an example cargo chooses the
# features of dependencies as for tests, for a program it does not.
# With `CHECKED_PROFILE=test` the first build takes longer, but the tests then use the same libraries.
CHECKED_PROFILE ?= dev
build_checked = $(cargo) build $(LOCKED) --profile $(CHECKED_PROFILE) --workspace --bin muster --example demo

# Three nodes provision a machine, lose their leader, and provision again. `make demo KEEP=1` leaves them
# running, and says how to reach them; `make demo-stop` ends them.
KEEP ?=
demo: export MUSTER_BIN := $(checked)
demo: setup-build
	@# What machines need is downloaded meanwhile.
	@(deploy/build/setup.sh demo && chaos-tests/scripts/boot-payload.sh) & lab=$$!; $(build_checked); built=$$?; wait $$lab && exit $$built
	@$(cargo_target)/debug/examples/demo $(if $(KEEP),--keep)

demo-stop:
	@chaos-tests/scripts/demo-stop.sh

test: CHECKED_PROFILE := test
test: export MUSTER_BIN := $(checked)
test: setup payload
	deploy/build/previous.sh
	$(build_checked)
	$(cargo) test $(LOCKED) --workspace
	chaos-tests/scripts/test-api.sh $(MUSTER_BIN)
	chaos-tests/scripts/test-package.sh "$$(deploy/build/previous.sh --kept)" $(MUSTER_BIN)

# The OpenAPI document alone, with a generated client and schemathesis. Longer: `make test-api EXAMPLES=100 SEED=7`.
test-api:
	@deploy/build/setup.sh api
	$(build_checked)
	chaos-tests/scripts/test-api.sh $(checked)

# The package alone: installed in clean Debians, upgraded, removed.
test-package: export MUSTER_BIN := $(checked)
test-package: setup
	deploy/build/previous.sh
	$(build_checked)
	chaos-tests/scripts/test-package.sh "$$(deploy/build/previous.sh --kept)" $(MUSTER_BIN)

# As `test`, with every variant of the stories that have many, more simulated seeds and all mutants.
test-long: export MUSTER_LONG := 1
test-long: test

# From the last released version to this one and half way back, in every order of three nodes, while
# machines boot and an operator writes: a quarter of an hour.
test-upgrade: export MUSTER_LONG := 1
test-upgrade: export MUSTER_BIN := $(checked)
test-upgrade: setup
	deploy/build/previous.sh
	$(build_checked)
	$(cargo) test $(LOCKED) --workspace --test stories -- --exact --nocapture \
		upgrade::a_cluster_is_upgraded_while_it_serves

# Real firmware in QEMU while the node that it boots from dies at every moment; leaves the table at
# target/firmware.md. Takes the better part of an hour: `make test-firmware MATRIX='--modes bios-ipxe --at-once 2'`.
MATRIX ?=
test-firmware: setup payload build
	set -o pipefail; target/bin/muster-chaos boot matrix $(MATRIX) | tee target/firmware.md

# A real Debian is installed through three nodes on an emulated machine, and reached by SSH: minutes.
e2e-debian: export MUSTER_DEBIAN := 1
e2e-debian: export MUSTER_BIN := $(checked)
e2e-debian: setup payload
	@deploy/media/debian.sh
	$(build_checked)
	$(cargo) test $(LOCKED) --workspace --test stories -- --exact --nocapture \
		install_debian::debian_is_installed_and_reached_by_ssh

# Debian's own installers by every firmware, and whole installs: several hours. CASES has parts of the names of
# the cases to run: `make test-systems CASES='debian-13-arm64 secure-boot-death disks-lvm'`.
# `images` stands for the stories of image, rescue and memtest.
CASES ?= debian images
test-systems: export MUSTER_CASES := $(CASES)
test-systems: export MUSTER_BIN := $(checked)
test-systems: setup payload
	$(build_checked)
	$(cargo) test $(LOCKED) --workspace --test stories -- --nocapture debian_installer::
	$(if $(filter images,$(CASES)),MUSTER_LONG=1 $(cargo) test $(LOCKED) --workspace --test stories -- --nocapture images::)

# Writes the table in docs/operate/systems.md. First it adds what emulated machines have shown since the last time to
# chaos-tests/proof.txt. Remove a line there when it is no longer true.
proof: setup payload
	mkdir -p target && touch target/proof.txt
	LC_ALL=C sort -u -o chaos-tests/proof.txt chaos-tests/proof.txt target/proof.txt && rm target/proof.txt
	MUSTER_REWRITE=1 $(cargo) test $(LOCKED) --workspace --test content -- proof:: validators::

# Simulated clusters from seeds: `make sim SEEDS=2000 FIRST=1`, or one again with its trace: `make sim SEED=7`.
SEEDS ?= 200
FIRST ?= 1
SEED ?=
sim: export MUSTER_SIM_SEEDS := $(SEEDS)
sim: export MUSTER_SIM_FIRST := $(FIRST)
sim: export MUSTER_SIM_ECHO := $(SEED)
sim: export MUSTER_SIM_SEED := $(SEED)
sim: setup-build
	$(cargo) test $(LOCKED) -p muster-raft --lib -- --exact --nocapture \
		sim::tests::$(if $(SEED),child,seeds_hold)

# Real nodes under load while everything breaks that can; the report is left in target/chaos:
# `make chaos MINUTES=60 NODES=5 SEED=7`, or with `CHAOS='--nemesis kill split'` less of it.
MINUTES ?= 10
NODES ?= 3
chaos: setup build
	target/bin/muster-chaos chaos --minutes $(MINUTES) --nodes $(NODES) --seed $(or $(SEED),1) $(CHAOS)

# The tests of the rules alone, within seconds of a change. They are compiled without optimisation, which only the
# simulation needs: `make rules`, or `make rules TESTS='--test objects'`.
rules: setup-build
	$(cargo) test $(LOCKED) --config profile.test.package.muster-model.opt-level=0 -p muster-model $(TESTS)

# Mutated DHCP packets, more of them than `make test` takes: `make fuzz ROUNDS=20000`.
ROUNDS ?= 20000
fuzz: export MUSTER_FUZZ_ROUNDS := $(ROUNDS)
fuzz: setup-build
	$(cargo) test $(LOCKED) -p muster-node --test dhcp fuzz::

# Beside etcd (docs/performance.md), then the parts alone.
bench: setup-bench build
	$(build_release) --bin muster-bench
	$(cargo_target)/release/muster-bench $(BENCH)
	$(cargo) bench $(LOCKED) --workspace --benches

# DHCP beside Kea, alone and as a pair, in network namespaces: `make bench-dhcp BENCH='--rounds 1'`.
bench-dhcp: setup-bench build
	$(build_release) --bin muster-bench-dhcp
	$(cargo_target)/release/muster-bench-dhcp $(BENCH)

# What machines fetch: HTTP beside nginx, TFTP beside tftpd-hpa and dnsmasq, scripts:
# `make bench-boot BENCH='--parts tftp --rounds 3'`.
bench-boot: setup-bench build
	$(build_release) --bin muster-bench-boot
	$(cargo_target)/release/muster-bench-boot $(BENCH)

lint:
	@deploy/build/setup.sh lint
	tsc --noEmit --allowJs --checkJs --strict --skipLibCheck --target es2022 --module es2022 api/src/rest/page/*.js
	cargo fmt --all --check
	$(cargo) clippy $(LOCKED) --workspace --all-targets -- -D warnings

fmt:
	cargo fmt --all

clean:
	cargo clean
	rm -rf target/bin

setup-build:
	@deploy/build/setup.sh build

setup-bench:
	@deploy/build/setup.sh bench

setup:
	@deploy/build/setup.sh

# What lab machines boot, by which GRUB and iPXE, what installs them, a small disk to install, and what reads their metadata.
payload: setup
	@chaos-tests/scripts/boot-payload.sh
	@deploy/media/grub.sh
	@chaos-tests/scripts/newer-ipxe.sh
	@deploy/media/installer.sh --virtual "$${XDG_CACHE_HOME:-$$HOME/.cache}/muster/installer-virtual"
	@chaos-tests/scripts/small-disk-image.sh
	@chaos-tests/scripts/metadata-readers.sh
	@chaos-tests/scripts/answer-validators.sh
	@chaos-tests/scripts/oidc-provider.sh
