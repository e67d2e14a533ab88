# Works from a fresh clone on Debian 12 with git, make, root and a Rust toolchain. It lists the other packages that it
# needs, and installs them with apt-get. docs/testing.md says what the targets are for.

SHELL := /bin/bash
# Cargo's own directory may be elsewhere.
cargo_target := $(abspath $(or $(CARGO_TARGET_DIR),target))
# `make test LOCKED=--locked` refuses a Cargo.lock that is out of date.
LOCKED ?=
# Cargo picks the features of dependencies by the selected packages. Selecting all keeps one set of features.
workspace := $(LOCKED) --workspace

# Two builds of `muster`: the one that is installed and measured, and the one with debug assertions, for tests.
released := $(CURDIR)/target/bin/muster
checked := $(cargo_target)/debug/muster
# An error says what was done and why it failed. A backtrace adds nothing to that.
export RUST_LIB_BACKTRACE ?= 0

timed := @deploy/build/timed.sh
scripts := chaos-tests/scripts
nextest = $$(deploy/build/tool.sh cargo-nextest) nextest
run_tests = $(nextest) run $(workspace)

.PHONY: build build-chaos build-bench deb release demo demo-stop test test-long test-api test-package test-upgrade \
	test-firmware test-systems e2e-debian proof rules sim chaos fuzz bench bench-dhcp bench-boot bench-jobs lint fmt clean \
	agent console console-pictures \
	rocksdb setup previous payload

# Building

# Each program takes minutes to link, so a target builds only the one that it needs.
define build_release
	cargo build $(workspace) --release --bin $(1)
	install -D -m 755 -t target/bin $(cargo_target)/release/$(1)
endef

build: rocksdb console agent
	$(call build_release,muster)

# The agent: a static program, for the discovery system. Only its own crate needs the flag.
agent:
	cargo rustc $(LOCKED) --quiet --profile agent --package muster-agent -- -C target-feature=+crt-static
	install -D -m 755 -C -t target/bin $(cargo_target)/agent/muster-agent

# The web console. The next build of `muster` has it.
console := api/console
npm := npm --prefix $(console) --loglevel error --no-update-notifier
console: $(console)/dist/site/index.html

$(console)/node_modules/.package-lock.json: $(console)/package-lock.json
	@deploy/build/setup.sh build
	$(npm) ci --ignore-scripts

$(console)/dist/site/index.html: $(console)/node_modules/.package-lock.json docs/reference/openapi.json \
		$(console)/index.html $(console)/vite.config.ts $(shell find $(console)/src -type f ! -name schema.d.ts)
	$(timed) "build the console" $(npm) run build -- --logLevel warn

# The tools that load and break a staging network.
build-chaos: build
	$(call build_release,muster-chaos)

build-bench: build
	@deploy/build/setup.sh bench
	$(call build_release,muster-bench)

# The Debian package, at target/package.
deb: build
	rm -rf target/package
	deploy/deb/build.sh $(released) target/package

# What is published of a release, at target/release-artifacts: package, binary, agent, SBOM, licences, checksums.
release: build
	rm -rf target/release-artifacts
	deploy/build/release.sh $(released) target/release-artifacts

# The demo

# With an example among the targets, cargo picks the same features as for the tests.
build_checked = cargo build $(workspace) --bin muster --example demo

# Three nodes provision a machine, lose their leader, and provision again. `make demo KEEP=1` leaves them running, and
# says how to reach them; `make demo-stop` ends them. `make demo RELEASE=1` runs the binary of `make build`.
KEEP ?=
RELEASE ?=
demo: export MUSTER_BIN := $(if $(RELEASE),$(released),$(checked))
demo: rocksdb console $(if $(RELEASE),build)
	@# What machines need is downloaded meanwhile.
	@(deploy/build/setup.sh demo && $(scripts)/boot-payload.sh) & lab=$$!; \
		deploy/build/timed.sh compile $(build_checked); built=$$?; wait $$lab && exit $$built
	@$(cargo_target)/debug/examples/demo $(if $(KEEP),--keep)

demo-stop:
	@$(scripts)/demo-stop.sh

# Tests

# All but the long tests. `make test TESTS='apply:: --no-capture'` passes filters and flags to nextest.
TESTS ?=
test: test_profile := default
test-long: test_profile := long
test test-long: payload previous console
	$(timed) "compile the tests" cargo test $(workspace) --no-run --quiet
ifeq ($(TESTS),)
	@# The tests of content share one rendering of everything, so they run in one process.
	$(timed) "test the content" cargo test $(workspace) --test content
	$(timed) "test the logic of the console" $(npm) test
endif
	$(timed) "run the tests" $(run_tests) --profile $(test_profile) $(or $(TESTS),-E 'not binary(content)')
	@[ $@ != test ] || $(scripts)/left-out.sh $(nextest) list $(workspace)

# The OpenAPI document alone, with a generated client and schemathesis. Longer: `make test-api EXAMPLES=100 SEED=7`.
test-api: rocksdb
	@deploy/build/setup.sh api
	$(build_checked)
	$(scripts)/test-api.sh $(checked)

# The package alone: installed in clean Debians, upgraded, removed.
test-package: setup previous agent
	$(build_checked)
	$(scripts)/test-package.sh "$$(deploy/build/previous.sh --kept)" $(checked)

stories = $(build_checked) && $(run_tests) --test stories

# From the last released version to this one and half way back, in every order of three nodes, while machines boot and
# an operator writes.
test-upgrade: setup previous
	$(stories) --profile long -E 'test(/^upgrade::/)'

# Every page of the console in two widths and both themes, on an empty site, a normal one and one with 10,000 machines.
# Leaves the pictures in api/console/pictures, and renews those of the docs.
console-pictures: setup console
	$(stories) --profile long --no-capture console::long::
	for page in site machines machine install boots addresses; do \
		cp $(console)/pictures/normal-1440-light-$$page.png docs/operate/console/$$page.png; done

# Debian's own installers by every firmware, whole installs, and the media image, rescue and memtest: several hours.
# CASES has parts of the names of the tests to run: `make test-systems CASES='debian_13_arm64 used_disks images'`.
CASES ?=
test-systems: payload
	$(stories) --profile systems $(subst -,_,$(CASES))

# A real Debian is installed through three nodes on an emulated machine, and reached by SSH.
e2e-debian: payload
	$(stories) --profile systems --no-capture emulated::install_debian::

# Real firmware in QEMU, while the node that it boots from dies at every moment. Takes most of an hour, and leaves a
# table at target/firmware.md. Less of it: `make test-firmware MATRIX='--modes bios-ipxe --at-once 2'`.
MATRIX ?=
test-firmware: payload build-chaos
	set -o pipefail; MUSTER_BIN=$(released) target/bin/muster-chaos boot matrix $(MATRIX) | tee target/firmware.md

# Writes the table in docs/operate/systems.md. First it adds what emulated machines have shown since the last time to
# chaos-tests/proof.txt. Remove a line there when it is no longer true.
proof: payload
	mkdir -p target && touch target/proof.txt
	LC_ALL=C sort -u -o chaos-tests/proof.txt chaos-tests/proof.txt target/proof.txt && rm target/proof.txt
	MUSTER_REWRITE=1 cargo test $(workspace) --test content -- proof:: validators::

# The tests of the rules alone, within seconds of a change: `make rules`, or `make rules TESTS=objects::`. The model
# is not optimised here; only the simulation needs that.
rules: rocksdb
	cargo test $(workspace) --config profile.dev.package.muster-model.opt-level=0 --test model -- $(TESTS)

# Simulated clusters from seeds: `make sim SEEDS=2000 FIRST=1`, or one again with its trace: `make sim SEED=7`.
SEEDS ?= 200
FIRST ?= 1
SEED ?=
sim: rocksdb
	$(if $(SEED),MUSTER_SIM_SEED=$(SEED) MUSTER_SIM_ECHO=1,MUSTER_SIM_SEEDS=$(SEEDS) MUSTER_SIM_FIRST=$(FIRST)) \
		$(run_tests) --lib --profile long --no-capture -E 'test(=sim::tests::$(if $(SEED),one_seed_holds,long::seeds_hold))'

# Mutated DHCP packets, and damaged files of other servers, more of them than `make test` takes: `make fuzz ROUNDS=20000`.
ROUNDS ?= 20000
fuzz: rocksdb
	MUSTER_FUZZ_ROUNDS=$(ROUNDS) cargo test $(workspace) --test dhcp fuzz::
	PROPTEST_CASES=$$(($(ROUNDS) / 10)) $(run_tests) --lib -E 'test(/^(import|lease_files)::/)'

# Real nodes under load while everything breaks that can; the report is left in target/chaos:
# `make chaos MINUTES=60 NODES=5 SEED=7`, or with `CHAOS='--nemesis kill split'` less of it.
MINUTES ?= 10
NODES ?= 3
chaos: setup build-chaos
	MUSTER_BIN=$(released) target/bin/muster-chaos chaos --minutes $(MINUTES) --nodes $(NODES) --seed $(or $(SEED),1) $(CHAOS)

lint: rocksdb console
	$(npm) run lint
	$(console)/node_modules/.bin/tsc --noEmit --allowJs --checkJs --strict --skipLibCheck --target es2022 --module es2022 \
		api/src/rest/page/*.js
	@deploy/build/setup.sh api
	tools=$$($(scripts)/python-tools.sh) && $$tools/ruff check --no-cache $(scripts)/*.py && \
		$$tools/mypy --strict --ignore-missing-imports --cache-dir /dev/null $(scripts)/*.py
	cargo fmt --all --check
	$$(deploy/build/tool.sh cargo-deny) $(LOCKED) check --hide-inclusion-graph licenses bans sources
	deploy/build/light-client.sh
	cargo clippy $(workspace) --all-targets -- -D warnings

fmt: console
	cargo fmt --all
	$(npm) run format

clean:
	cargo clean
	rm -rf target/bin $(console)/dist/site

# Benchmarks (docs/performance.md). Flags go into BENCH: `make bench-boot BENCH='--parts tftp --rounds 3'`.

benchmark = MUSTER_BIN=$(released) target/bin/muster-bench

# Beside etcd, then the parts alone.
bench: build-bench
	$(benchmark) cluster $(BENCH)
	cargo bench $(workspace) --benches

# DHCP beside Kea, alone and as a pair, in network namespaces.
bench-dhcp: build-bench
	$(benchmark) dhcp $(BENCH)

# What machines fetch: HTTP beside nginx, TFTP beside tftpd-hpa and dnsmasq, and boot scripts.
bench-boot: build-bench
	$(benchmark) boot $(BENCH)

# Thousands of simulated agents, and real ones beside Ansible.
bench-jobs: build-bench payload
	$(benchmark) jobs $(BENCH)

# What the targets above need. Each step does nothing when its result is there.

rocksdb:
	@deploy/build/setup.sh build
	@deploy/build/rocksdb.sh

setup: rocksdb
	@deploy/build/setup.sh

previous: rocksdb
	$(timed) "build the last release" deploy/build/previous.sh

payload: setup agent
	$(timed) "prepare the lab" $(scripts)/prepare-lab.sh
