# Works from a fresh clone with git, make and a Rust toolchain. As root on Debian it installs the other programs that it
# needs; elsewhere it names them. The tests need Debian 12 and root. docs/development/testing.md says what the targets are for.

SHELL := /bin/bash
# Cargo's own directory may be elsewhere.
cargo_target := $(abspath $(or $(CARGO_TARGET_DIR),target))
# `make test LOCKED=--locked` refuses a Cargo.lock that is out of date.
export LOCKED ?=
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
# Tests that are slow or need the lab are marked as ignored, for plain `cargo test`.
run_tests = $(nextest) run $(workspace) --run-ignored all
suites := python3 -B $(scripts)/suites

.PHONY: build build-chaos build-bench deb rpm release agent agent-arm64 console console-pictures demo demo-release demo-stop \
	check test test-slow test-delivery test-docs suite suites suites-status suites-stop no-suite-due \
	test-long test-content test-api test-media test-package test-upgrade test-firmware test-systems e2e-debian proof rules sim \
	chaos fuzz bench bench-headline bench-dhcp bench-boot bench-jobs lint lint-console lint-shell lint-licences lint-advisories lint-workflows fmt clean \
	root host demo-host rocksdb setup previous payload container-lab content-lab kubernetes-lab netbox-lab terraform-lab compile-tests package-lab

# Building

# What is installed or measured has an optimised RocksDB. Debug builds take the one in .cargo/config.toml.
with_release_rocksdb := ROCKSDB_LIB_DIR=$$(deploy/build/rocksdb.sh release) && export ROCKSDB_LIB_DIR &&

# $(call build_program,PROFILE,NAME). A program takes minutes to build, so a target builds only the one that it needs.
define build_program
	$(with_release_rocksdb) cargo build $(workspace) --profile $(1) --bin $(2)
	install -D -m 755 -t target/bin $(cargo_target)/$(1)/$(2)
endef

build: host console agent
	$(call build_program,release,muster)

# The agent: a static program, for the discovery system. Only its own crate needs the flag.
agent:
	cargo rustc $(LOCKED) --quiet --profile agent --package muster-agent -- -C target-feature=+crt-static
	install -D -m 755 -C -t target/bin $(cargo_target)/agent/muster-agent

# The same for arm64 machines, at target/bin/muster-agent-arm64. The gate does not need it.
agent-arm64:
	@deploy/build/setup.sh cross
	deploy/build/agent-arm64.sh

# The web console. The next build of `muster` has it.
console := api/console
npm := npm --prefix $(console) --loglevel error --no-update-notifier
console: $(console)/dist/site/index.html

$(console)/node_modules/.package-lock.json: $(console)/package-lock.json
	@deploy/build/setup.sh build
	$(npm) ci --ignore-scripts

$(console)/dist/site/index.html: $(console)/node_modules/.package-lock.json docs/reference/openapi.json \
		$(console)/index.html $(console)/vite.config.ts $(console)/package.json $(console)/tsconfig.json \
		$(shell find $(console)/src -type f ! -name schema.d.ts)
	$(timed) "build the console" $(npm) run build -- --logLevel warn

# The tools that load and break a staging network.
build-chaos: build
	$(call build_program,measured,muster-chaos)

build-bench: host $(if $(SHORT),,build)
	@deploy/build/setup.sh bench
	$(call build_program,measured,muster-bench)

# The Debian package, at target/package.
deb: build
	@deploy/build/setup.sh package
	rm -rf target/package
	deploy/deb/build.sh $(released) target/package

# The RPM, beside the Debian package. It is built on Debian too.
rpm: deb
	deploy/build/check-portable.sh $(released)
	deploy/rpm/build.sh target/package/*.deb target/package

# What is published of a release, at target/release-artifacts: packages, programs, media, SBOM, licences, checksums.
release: root host no-suite-due
	@deploy/build/setup.sh
	$(MAKE) agent-arm64 build
	$(call build_program,release,muster-client)
	rm -rf target/release-artifacts
	deploy/build/release.sh $(released) target/release-artifacts

# The demo

# With an example among the targets, cargo picks the same features as for the tests.
build_checked = cargo build $(workspace) --bin muster --bin muster-agent --example demo

# Three nodes provision machines, lose their leader, and provision again. `make demo KEEP=1` leaves them running, and
# says how to reach them; `make demo-stop` ends them. `make demo RELEASE=1` runs the binary of `make build`. As root on
# Debian the machines are virtual ones, elsewhere simulated ones; `make demo FORM=simulated` takes those anywhere.
export KEEP ?=
export FORM ?=
RELEASE ?=
demo: export MUSTER_BIN := $(if $(RELEASE),$(released),$(checked))
demo: demo-host $(if $(RELEASE),build) rocksdb console
	@$(scripts)/demo.sh $(cargo_target)/debug/examples/demo $(build_checked)

# The demo on the release binary, which is left running and then stopped.
keeper := $${XDG_CACHE_HOME:-$$HOME/.cache}/muster/demo/keeper.pid
demo-release:
	@[ ! -e $(keeper) ] || flock --nonblock $(keeper) true || { echo 'A demo runs; `make demo-stop` ends it.' >&2; exit 1; }
	trap $(scripts)/demo-stop.sh EXIT; $(MAKE) demo KEEP=1 RELEASE=1 FORM=emulated
	deploy/build/check-portable.sh $(released)

demo-stop:
	@$(scripts)/demo-stop.sh

# The gate (docs/development/testing.md)

# The demo, the tests, one upgrade, the package and the lints.
check: root
	@$(scripts)/check.sh

# The quick tests. `make test TESTS='apply:: --no-capture'` passes filters and flags to nextest, and finds the
# tests of suites too. Some of those need `make payload previous` first.
TESTS ?=
test: $(if $(TESTS),,root) compile-tests
ifeq ($(TESTS),)
	$(timed) "test the logic of the console" $(npm) test
	$(timed) "test the runner of suites" python3 -B -m unittest discover --start-directory $(scripts)/suites
	@$(suites) gate test
else
	$(run_tests) $(TESTS)
endif

# The other tests of the gate: the simulation, and the program as users run it.
test-slow: root compile-tests
	@$(suites) gate slow

# One upgrade from the last release, and the package in a clean Debian.
test-delivery: compile-tests package-lab previous
	@$(suites) gate delivery

# The tests of the gate that read docs.
test-docs: compile-tests package-lab
	@$(suites) gate docs

# Suites (chaos-tests/suites.toml)

# One suite, now and in this clone: `make suite NAME=cluster`.
suite: rocksdb
	@deploy/build/setup.sh runner
	@$(suites) one $(NAME)

# The suites that are due, on the last commit and in the background. `make suites ALL=1` runs all, also the long ones.
# TESTS has parts of the names of the tests to run now: `make suites ALL=1 TESTS='rolling::long site::long'`.
suites: setup
	@$(suites) start $(if $(ALL),--all) --only $(TESTS)

suites-status:
	@$(suites) status

suites-stop:
	@$(suites) stop

no-suite-due:
	@$(suites) require-passed

# Other tests

# The tests of the gate and of the suites, and the long ones but for the installs of Debian.
test-long: payload previous agent-arm64 netbox-lab compile-tests $(if $(TESTS),,test-content)
	$(timed) "run the tests" $(run_tests) --profile long $(or $(TESTS),-E 'not binary(content)')

# The tests of content share one rendering of everything, so they run in one process.
test-content: content-lab
	cargo test $(workspace) --test content -- --include-ignored

# The OpenAPI document alone, with a generated client and schemathesis. Longer: `make test-api EXAMPLES=100 SEED=7`.
test-api: rocksdb
	@deploy/build/setup.sh api
	$(build_checked)
	$(scripts)/test-api.sh $(checked)

# The package alone: installed in clean Debians, upgraded, removed.
test-package: setup previous agent
	$(build_checked)
	$(scripts)/test-package.sh "$$(deploy/build/previous.sh --kept)" $(checked)

# The media of a release: built, packed, and imported into a node.
test-media: root setup agent agent-arm64
	$(build_checked)
	$(scripts)/test-media.sh $(checked) target/bin/muster-agent target/bin/muster-agent-arm64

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
		cp $(console)/pictures/normal-1440-light-$$page.png docs/guides/machines/web-console/$$page.png; done

# Every page of the console on a site with 200 machines, wide and on a phone, into the folder PICTURES.
PICTURES ?= $(console)/pictures/pages
.PHONY: console-pages
console-pages: setup console
	CONSOLE_PICTURES=$(abspath $(PICTURES)) $(stories) --profile long --no-capture console::long::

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

# Writes the table in docs/start/support-matrix.md. First it adds what emulated machines have shown since the last time to
# chaos-tests/proof.txt. Remove a line there when it is no longer true.
proof_of_suites := $${XDG_CACHE_HOME:-$$HOME/.cache}/muster/suites/checkout/target/proof.txt
proof: content-lab
	mkdir -p target && touch target/proof.txt
	[ ! -e $(proof_of_suites) ] || { cat $(proof_of_suites) >>target/proof.txt && rm $(proof_of_suites); }
	LC_ALL=C sort -u -o chaos-tests/proof.txt chaos-tests/proof.txt target/proof.txt && rm target/proof.txt
	MUSTER_REWRITE=1 cargo test $(workspace) --test content -- --include-ignored proof:: validators::

# The tests of the rules alone, within seconds of a change: `make rules`, or `make rules TESTS=objects::`. The model
# is not optimised here; only the simulation needs that.
rules: rocksdb
	cargo test $(workspace) --config profile.dev.package.muster-model.opt-level=0 --test model -- $(TESTS)

# Simulated clusters from seeds: `make sim SEEDS=2000 FIRST=1`, or one again with its trace: `make sim SEED=7`.
SEEDS ?= 300
FIRST ?= 1
SEED ?=
sim: rocksdb
	$(if $(SEED),MUSTER_SIM_SEED=$(SEED) MUSTER_SIM_ECHO=1,MUSTER_SIM_SEEDS=$(SEEDS) MUSTER_SIM_FIRST=$(FIRST)) \
		$(run_tests) --test simulation --profile long --no-capture -E 'test(=seeds::$(if $(SEED),one_seed_holds,long::seeds_hold))'

# Mutated DHCP packets, and damaged files of other servers, more of them than `make test` takes: `make fuzz ROUNDS=20000`.
ROUNDS ?= 20000
fuzz: rocksdb
	MUSTER_FUZZ_ROUNDS=$(ROUNDS) cargo test $(workspace) --test dhcp fuzz::
	PROPTEST_CASES=$$(($(ROUNDS) / 10)) $(run_tests) --lib -E 'package(muster-import)'

# Real nodes under load while everything breaks that can; the report is left in target/chaos:
# `make chaos MINUTES=60 NODES=5 SEED=7`, or with `CHAOS='--nemesis kill split'` less of it.
MINUTES ?= 10
NODES ?= 3
chaos: setup build-chaos
	MUSTER_BIN=$(released) target/bin/muster-chaos chaos --minutes $(MINUTES) --nodes $(NODES) --seed $(or $(SEED),1) $(CHAOS)

# The console's linters take a minute, so they run only after a change of what they read.
lint-console: console
	@sum=$$(git ls-files -z --cached --others --exclude-standard $(console) docs/reference/openapi.json | \
		xargs -0 sha256sum | sha256sum); linted=$(console)/node_modules/.linted; \
		[ "$$sum" = "$$(cat $$linted 2>/dev/null)" ] || { $(npm) run lint && echo "$$sum" >$$linted; }

# All scripts but these, which predate the linter. The content tests check the scripts that are templates.
unlinted := '*/templates/*' $(addprefix $(scripts)/,clean-debian.sh debian-archive.sh stand-in-udebs.sh) \
	$(addprefix deploy/content/,common/tests/checkers.sh operations/tests/tools.sh rescue/tests/full/machine.sh) \
	$(addprefix deploy/media/,assemble.sh bootstrap.sh installer.sh medium.sh netboot.sh)
lint-shell:
	@deploy/build/setup.sh gate
	git ls-files -z --cached --others --exclude-standard '*.sh' $(addprefix :^,$(unlinted)) | \
		xargs -0 shellcheck --severity warning --shell bash --external-sources --source-path SCRIPTDIR

lint: rocksdb lint-console lint-shell
	$(console)/node_modules/.bin/tsc --noEmit --allowJs --checkJs --strict --skipLibCheck --target es2022 --module es2022 \
		api/src/rest/page/*.js
	@deploy/build/setup.sh api
	tools=$$($(scripts)/python-tools.sh) && $$tools/ruff check --no-cache $(scripts) chaos-tests/fixtures/netbox chaos-tests/tests node/tests deploy/content && \
		$$tools/mypy --strict --ignore-missing-imports --cache-dir /dev/null $(scripts)/*.py $(scripts)/suites/*.py \
		deploy/content/*/templates/*.py
	cargo fmt --all --check
	deploy/build/light-client.sh
	@! git grep --untracked -lE '#\[(tokio::)?test' -- storage/model/src raft/src api/src api/types/src node/cli/src \
		':(glob)raft/tests/*.rs' || \
		{ echo "lint: nothing compiles the tests in these files; move them into a test program" >&2; exit 1; }
	cargo clippy $(workspace) --all-targets -- -D warnings

lint-licences:
	$$(deploy/build/tool.sh cargo-deny) $(LOCKED) check --hide-inclusion-graph licenses bans sources

# Needs the internet.
lint-advisories:
	$$(deploy/build/tool.sh cargo-deny) $(LOCKED) check advisories
	$(npm) audit --omit dev

# Needs micromamba.
actionlint := $${XDG_CACHE_HOME:-$$HOME/.cache}/muster/tools/actionlint-1.7.12
lint-workflows:
	[ -x $(actionlint)/bin/actionlint ] || micromamba create --yes --quiet --no-deps --override-channels \
		--channel conda-forge --prefix $(actionlint) actionlint=1.7.12
	$(actionlint)/bin/actionlint

fmt: console
	cargo fmt --all
	$(npm) run format

clean:
	cargo clean
	rm -rf target/bin $(console)/dist/site

# Benchmarks (docs/development/benchmarks.md). Flags go into BENCH: `make bench-boot BENCH='--parts tftp --rounds 3'`.

benchmark = MUSTER_BIN=$(released) target/bin/muster-bench

# Beside etcd, then the parts alone.
bench: build-bench
	$(benchmark) cluster $(BENCH)
	$(with_release_rocksdb) cargo bench $(workspace) --profile measured --benches

# The main figures in one run: DHCP beside Kea's pair, what a lease costs, one writer beside etcd, DNS beside dnsmasq.
bench-headline: build-bench
	$(benchmark) headline $(BENCH)

# DHCP beside Kea, alone and as a pair, in network namespaces.
#
# `make bench-dhcp SHORT=1` measures for two minutes whether a change has cost speed. Its nodes are built without
# link-time optimisation. Each run keeps their binary as target/bin/muster-COMMIT, and BEFORE=COMMIT measures beside it.
bench-dhcp: build-bench $(if $(SHORT),console)
ifeq ($(SHORT),)
	$(benchmark) dhcp $(BENCH)
else
	$(with_release_rocksdb) cargo build $(workspace) --profile measured --bin muster
	install -m 755 $(cargo_target)/measured/muster target/bin/muster-$$(git describe --always --dirty --abbrev=10 --exclude '*')
	MUSTER_BIN=$(cargo_target)/measured/muster target/bin/muster-bench dhcp --short $(BENCH) \
		$(if $(BEFORE),--before target/bin/muster-$$(git rev-parse --short=10 $(BEFORE)))
endif

# What machines fetch: HTTP beside nginx, TFTP beside tftpd-hpa and dnsmasq, and boot scripts.
bench-boot: build-bench
	$(benchmark) boot $(BENCH)

# Thousands of simulated agents, and real ones beside Ansible.
bench-jobs: build-bench payload
	$(benchmark) jobs $(BENCH)

# What the targets above need. Each step does nothing when its result is there.

root:
	@[ "$$(id -u)" -eq 0 ] || { echo 'make: this needs root; `make demo` and `cargo test --workspace` do not' >&2; exit 1; }

host:
	@deploy/build/check-rust.sh
	@deploy/build/setup.sh build

demo-host:
	@deploy/build/check-rust.sh
	@$(scripts)/demo-form.sh $(FORM) >/dev/null

rocksdb: host
	@deploy/build/rocksdb.sh

setup: rocksdb
	@deploy/build/setup.sh

previous: rocksdb
	$(timed) "build the last release" deploy/build/previous.sh

payload: setup agent
	$(timed) "prepare the lab" $(scripts)/prepare-lab.sh

content-lab: payload
	$(timed) "get talosctl" $(scripts)/talosctl.sh

container-lab: setup
	$(timed) "make the machine for Docker" $(scripts)/container-lab.sh

kubernetes-lab: setup agent
	$(timed) "make the machines for Kubernetes" $(scripts)/kubernetes-root.sh
	$(timed) "get the programs of Kubernetes" $(scripts)/kubernetes-programs.sh
	$(timed) "make the image of Keystone" $(scripts)/kubernetes-keystone.sh

netbox-lab: setup
	$(timed) "install NetBox" $(scripts)/netbox.sh

terraform-lab: setup
	$(timed) "get OpenTofu" $(scripts)/opentofu.sh

compile-tests: rocksdb console
	@# The packages that tests call are installed meanwhile.
	@deploy/build/setup.sh gate & packages=$$!; \
		deploy/build/timed.sh "compile the tests" cargo test $(workspace) --no-run; \
		built=$$?; wait $$packages && exit $$built
	@$(build_checked) --quiet

package-lab: compile-tests
	@$(scripts)/clean-debian.sh & debian=$$!; \
		deploy/build/timed.sh "build cargo-deb" deploy/build/tool.sh cargo-deb; built=$$?; wait $$debian && exit $$built
