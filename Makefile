# Works from a fresh clone with git, make, Rust and Node.js. As root on Debian it installs the other programs that it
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
# QEMU is there if Debian's package conflicts with one of the host (deploy/build/qemu.sh).
export PATH := $(PATH):$(or $(XDG_CACHE_HOME),$(HOME)/.cache)/muster/qemu/bin

timed := @deploy/build/timed.sh
scripts := chaos-tests/scripts
nextest = $$(deploy/build/tool.sh cargo-nextest) nextest
# Two threads for each core, because most tests wait for nodes. More than 16 would need too much memory.
export NEXTEST_TEST_THREADS ?= $(shell cores=$$(nproc); echo $$((cores < 8 ? 2 * cores : 16)))
# Tests that are slow or need the lab are marked as ignored, for plain `cargo test`.
run_tests = $(nextest) run $(workspace) --run-ignored all
suites := python3 -B $(scripts)/suites

.PHONY: build build-chaos build-bench deb rpm agent agent-arm64 console docs demo demo-stop try-os \
	check test test-slow test-delivery test-docs suite suites release release-programs release-files release-package \
	test-content test-firmware console-pictures proof rules sim fuzz chaos bench bench-headline bench-dhcp bench-boot bench-images bench-commands bench-jobs \
	lint lint-console lint-shell lint-licences lint-advisories lint-workflows fmt clean root host demo-host rocksdb setup \
	previous payload content-lab container-lab kubernetes-lab netbox-lab terraform-lab labs compile-tests package-lab

# Building

# What is installed or measured has an optimised RocksDB. Debug builds take the one in .cargo/config.toml.
with_release_rocksdb := ROCKSDB_LIB_DIR=$$(deploy/build/rocksdb.sh release) && export ROCKSDB_LIB_DIR &&

# $(call build_program,NAME). A program takes minutes to build, so a target builds only the one that it needs.
define build_program
	$(with_release_rocksdb) cargo build $(workspace) --release --bin $(1)
	install -D -m 755 -t target/bin $(cargo_target)/release/$(1)
endef

build: host console agent
	$(call build_program,muster)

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

# The manual as a site with search, at target/manual. It works without a server, and the packages have it too.
docs:
	@python3 -B deploy/build/manual.py target/manual
	@python3 -B deploy/build/check_manual.py target/manual

# The tools that load and break a staging network.
build-chaos: build
	$(call build_program,muster-chaos)

build-bench: build
	@deploy/build/setup.sh bench
	$(call build_program,muster-bench)

# The Debian package, at target/package.
deb: build
	@deploy/build/setup.sh package
	rm -rf target/package
	deploy/deb/build.sh $(released) target/package

# The RPM, beside the Debian package. It is built on Debian too.
rpm: deb
	deploy/build/check-portable.sh $(released)
	deploy/rpm/build.sh target/package/*.deb target/package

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

demo-stop:
	@$(scripts)/demo-stop.sh

# Installs an OS on a virtual machine, logs in, and checks the result (docs/guides/os/try-an-os.md):
# `make try-os OS=rocky-9 [ISO=path] [FIRMWARE=bios|uefi|secure] [LAYOUT=file] [SITE=file] [MEMORY=MiB] [MEDIA='flags']`.
# The shell reads these variables, so that a path may have spaces and quotes.
try-os: root
	@known=$$(git grep -l '^installs: true' -- 'deploy/content/*/bootenvs.yaml' ':!*/talos/*' | cut -d / -f 3); \
		grep -qxF -- "$$OS" <<<"$$known" || { echo 'make: give one of these as OS:' $$known >&2; exit 1; }
	@deploy/build/setup.sh try-os
	@$(MAKE) --no-print-directory rocksdb agent
	$(timed) compile $(build_checked) --bin muster-chaos
	@TMPDIR=$${TMPDIR:-/var/tmp} $(cargo_target)/debug/muster-chaos try-os "$$OS" $${ISO:+--iso "$$ISO"} \
		$${FIRMWARE:+--firmware "$$FIRMWARE"} $${LAYOUT:+--layout "$$LAYOUT"} $${SITE:+--site "$$SITE"} \
		$${MEMORY:+--memory "$$MEMORY"} -- $(MEDIA)

# The gate (docs/development/testing.md)

# The demo, the tests, the manual's site, one upgrade, the package and the lints.
check: root
	@$(scripts)/check.sh

# The quick tests. `make test TESTS='apply:: --no-capture'` passes filters and flags to nextest, and finds the tests of
# suites too; some of those need `make labs` first. Long tests run only if TESTS has the word `long`.
TESTS ?=
with_long := $(filter long long::% %::long,$(TESTS))$(findstring ::long::,$(TESTS))
test: $(if $(TESTS),,root) $(if $(with_long),payload previous) compile-tests
ifeq ($(TESTS),)
	$(timed) "test the logic of the console" $(npm) test
	$(timed) "test the runner of suites" python3 -B -m unittest discover --start-directory $(scripts)/suites
	@$(suites) gate test
else
	$(run_tests) $(if $(with_long),--ignore-default-filter) $(TESTS)
endif

# The other tests of the gate: the simulation, and the program as users run it.
test-slow: root compile-tests
	@deploy/media/busybox.sh >/dev/null
	@$(suites) gate slow

# One upgrade from the last release, and the package in a clean Debian.
test-delivery: previous package-lab
	@$(suites) gate delivery

# The tests of the gate that read docs.
test-docs: package-lab
	@$(suites) gate docs

# Suites (.config/nextest.toml)

# Suites in this clone, with changes that are not committed: `make suite NAME='cluster api'`.
suite: root setup
	@$(suites) here $(NAME)

# All short suites, or those in NAME, on the last commit. They run in a checkout of their own, so you can go on editing.
suites: root setup
	@$(suites) last-commit $(NAME)

# Releases (docs/development/releasing.md)

# Builds the files of a release into target/release-artifacts, and proves them. It goes on where it was stopped.
release: root setup
	@$(suites) release $(STEPS) --again $(AGAIN)

# What `make release` calls in its checkout.
FILES := target/release-artifacts
release-programs: agent-arm64 build
	$(call build_program,muster-client)

release-files:
	rm -rf "$(FILES)"
	deploy/build/release.sh $(released) "$(FILES)"

release-package:
	$(scripts)/test-package.sh --published "$(FILES)"
	$(scripts)/test-media.sh "$(FILES)"/muster-[0-9]*-linux "$(FILES)"

# Other tests

# The tests of content share one rendering of everything, so they run in one process.
test-content: content-lab
	cargo test $(workspace) --test content -- --include-ignored --skip all_pass_in_one_process --skip long::

# Every page of the console in two widths and both themes, on an empty site, a normal one and one with 10,000 machines.
# Leaves the pictures in api/console/pictures, and renews those of the docs. With PICTURES=FOLDER it takes only a site
# with 200 machines, wide and on a phone.
console-pictures: setup compile-tests
	$(if $(PICTURES),CONSOLE_PICTURES=$(abspath $(PICTURES))) $(run_tests) --ignore-default-filter --no-capture console::long::
ifeq ($(PICTURES),)
	for page in site machines machine install boots addresses; do \
		cp $(console)/pictures/normal-1440-light-$$page.png docs/guides/machines/web-console/$$page.png; done
endif

# Real firmware in QEMU, while the node that it boots from dies at every moment. Takes most of an hour, and leaves a
# table at target/firmware.md. Less of it: `make test-firmware MATRIX='--modes bios-ipxe --at-once 2'`.
MATRIX ?=
test-firmware: payload build-chaos
	set -o pipefail; MUSTER_BIN=$(released) target/bin/muster-chaos boot matrix $(MATRIX) | tee target/firmware.md

# Writes the table in docs/start/support-matrix.md. First it adds what emulated machines have shown since the last time to
# chaos-tests/proof.txt. Remove a line there when it is no longer true.
proof: content-lab
	for shown in target/proof.txt "$${XDG_CACHE_HOME:-$$HOME/.cache}"/muster/{suites,release}/checkout/target/proof.txt; do \
		[ ! -e "$$shown" ] || { cat "$$shown" >>chaos-tests/proof.txt && rm "$$shown"; }; done
	LC_ALL=C sort -u -o chaos-tests/proof.txt chaos-tests/proof.txt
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
		$(run_tests) --test simulation --ignore-default-filter --no-capture -E 'test(=seeds::$(if $(SEED),one_seed_holds,long::seeds_hold))'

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
	tools=$$($(scripts)/python-tools.sh) && $$tools/ruff check --no-cache $(scripts) chaos-tests/fixtures/netbox chaos-tests/tests node/tests deploy/build deploy/content && \
		$$tools/mypy --strict --ignore-missing-imports --cache-dir /dev/null $(scripts)/*.py $(scripts)/suites/*.py \
		deploy/build/*.py deploy/content/*/templates/*.py
	cargo fmt --all --check
	deploy/build/light-client.sh
	@! git grep --untracked -lE '#\[(tokio::)?test' -- storage/model/src storage/model/agent-protocol/src raft/src api/src api/types/src node/cli/src \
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
	rm -rf target/bin target/manual $(console)/dist/site

# Benchmarks (docs/development/benchmarks.md). Flags go into BENCH: `make bench-boot BENCH='--parts tftp --rounds 3'`.

benchmark = MUSTER_BIN=$(released) target/bin/muster-bench

# Beside etcd, then the parts alone.
bench: build-bench
	$(benchmark) cluster $(BENCH)
	$(with_release_rocksdb) cargo bench $(workspace) --profile release --bench log_layout --bench commit --bench full_state

# The main figures in one run: DHCP beside Kea's pair, what a lease costs, one writer beside etcd, DNS beside dnsmasq.
bench-headline: build-bench
	$(benchmark) headline $(BENCH)

# DHCP beside Kea, alone and as a pair, in network namespaces.
#
# `make bench-dhcp SHORT=1` measures for two minutes whether a change has cost speed. Each such run keeps the binary of
# its nodes as target/bin/muster-COMMIT, and BEFORE=COMMIT measures beside it.
bench-dhcp: build-bench
ifeq ($(SHORT),)
	$(benchmark) dhcp $(BENCH)
else
	install -m 755 $(released) target/bin/muster-$$(git describe --always --dirty --abbrev=10 --exclude '*')
	$(benchmark) dhcp --short $(BENCH) $(if $(BEFORE),--before target/bin/muster-$$(git rev-parse --short=10 $(BEFORE)))
endif

# What machines fetch: HTTP beside nginx, TFTP beside tftpd-hpa and dnsmasq, and boot scripts.
bench-boot: build-bench
	$(benchmark) boot $(BENCH)

# One image for one machine and for a rack, beside bmaptool, nginx, aria2 and udpcast.
bench-images: build-bench payload
	$(benchmark) images $(BENCH)

# Each call that reads or changes many objects, at 1,000 and 10,000 machines.
bench-commands: build-bench
	$(benchmark) commands $(BENCH)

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

labs: previous content-lab container-lab kubernetes-lab netbox-lab terraform-lab agent-arm64

compile-tests: rocksdb console
	@# The packages that tests call are installed meanwhile.
	@deploy/build/setup.sh gate & packages=$$!; \
		deploy/build/timed.sh "compile the tests" cargo test $(workspace) --no-run; \
		built=$$?; wait $$packages && exit $$built
	@$(build_checked) --quiet

package-lab: compile-tests
	@deploy/build/tool.sh mdbook >/dev/null
	@$(scripts)/clean-debian.sh & debian=$$!; \
		deploy/build/timed.sh "build cargo-deb" deploy/build/tool.sh cargo-deb; built=$$?; wait $$debian && exit $$built
