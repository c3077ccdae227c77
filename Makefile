# Strata's commands; `make help` lists them. Bazel does the work.

BAZEL ?= $(shell tools/setup --known && echo /usr/bin/)bazel
# Flags for every build and test: make test FLAGS=--config=clang
FLAGS ?=
# What to test: make test TESTS=//engine/...
TESTS ?=
# Where `make run` keeps its data, where it listens, and more flags for stratad.
DATA ?= data
LISTEN ?= 127.0.0.1:2379
# The size of `make cluster`.
MEMBERS ?= 3
ARGS ?=
# Where `make install` puts the programs; DESTDIR goes before all paths.
PREFIX ?= /usr/local
DESTDIR ?=
# `make dist` and `make image` also build for this architecture; CROSS= skips that.
CROSS ?= $(if $(filter x86_64,$(shell uname -m)),arm64)
# More tags for `make image`, by etcd release: ETCD_TAGS='3.6.4-0 v3.5.21'
ETCD_TAGS ?=
# Where packages, tarballs, images and the wheel go.
OUT ?= dist
# What `make release` does; by default everything (tools/release).
STEPS ?=
# How long `make soak` runs.
MINUTES ?= 30
# Each program is a source file of its name.
PROGRAMS := $(patsubst %.cc,bazel-bin/%,$(wildcard cmd/*.cc))
STATIC_PROGRAMS := $(patsubst cmd/%.cc,bazel-bin/cmd/static/%,$(wildcard cmd/*.cc))
IMAGE_PROGRAMS := $(PROGRAMS:%/stratactl=%/static/stratactl)
for_arm64 = $(1:bazel-bin/%=bazel-arm64-bin/%)
LIBRARY := bazel-bin/packaging/libstrata
BENCH := bazel-bin/bench/stratabench

CALM := --ui_event_filters=-info,-debug --noshow_loading_progress --show_result=0

targets_in = $(shell grep '^//' $1)
# The checks that read the sources, and compile nothing.
CHECKS := $(patsubst %,//tests/checks:%_test,ban definition docs format layering length model option override python replicator)

.PHONY: help setup server programs build install uninstall deb wheel docs dist image release run cluster
.PHONY: check test test-all test-upgrade test-arm64 bench bench-processes bench-python stratabench install-stratabench deb-stratabench
.PHONY: soak asan ubsan tsan coverage compdb format

help: ## This list.
	@sed -n 's/^\([a-z0-9-]*\):.*## \(.*\)/  make \1|\2/p' Makefile | column -t -s '|'

setup: ## Install every missing Debian package (tools/packages.txt).
	@tools/setup

server:
	@tools/setup programs
	@$(BAZEL) build $(CALM) $(FLAGS) -c opt //cmd:stratad

programs: ## Build stratad, stratactl and stratautl in bazel-bin/cmd/.
	@tools/setup programs
	@$(BAZEL) build $(CALM) $(FLAGS) -c opt //cmd:programs

build: programs ## Build the programs and the libraries.
	@tools/setup library
	@$(BAZEL) build $(CALM) $(FLAGS) -c opt //packaging:libstrata

install: ## Install what was built, with its units: PREFIX=/usr/local DESTDIR=
	@DESTDIR='$(DESTDIR)' packaging/install '$(PREFIX)' $(PROGRAMS) $(LIBRARY)

uninstall: ## Remove what was installed: PREFIX=/usr/local DESTDIR=
	@DESTDIR='$(DESTDIR)' packaging/install --remove '$(PREFIX)'

deb: build ## Build, and make Debian packages in dist/.
	@tools/setup packaging
	@packaging/deb '$(OUT)' $(PROGRAMS) $(LIBRARY)

stratabench: ## Build the benchmark tool in bazel-bin/bench/.
	@tools/setup programs bench
	@$(BAZEL) build $(CALM) $(FLAGS) -c opt //bench:stratabench

install-stratabench: ## Install it once it is built: PREFIX=/usr/local DESTDIR=
	@test -x $(BENCH) || { echo '$(BENCH) is missing; run make stratabench' >&2; exit 1; }
	@DESTDIR='$(DESTDIR)' packaging/install '$(PREFIX)' $(BENCH)

deb-stratabench: stratabench ## Build it, and make its Debian package in dist/.
	@tools/setup packaging
	@packaging/deb '$(OUT)' $(BENCH)

wheel: ## Build the Python wheel in dist/: manylinux, if micromamba is installed.
ifneq ($(shell command -v micromamba),)
	@python3 -B packaging/manylinux.py '$(OUT)' .cache/wheel
else
	@echo 'micromamba is not installed, so this wheel will need the libraries of this system' >&2
	@tools/setup programs library
	@$(BAZEL) build $(CALM) $(FLAGS) -c opt //packaging:libstrata
	@/usr/bin/python3 -B packaging/make_wheel.py '$(OUT)' $(LIBRARY)
endif

docs: ## Build the manual as a site, with the API references, in dist/manual/.
	@tools/setup programs library docs
	@$(BAZEL) build $(CALM) $(FLAGS) -c opt //packaging:libstrata
	@/usr/bin/python3 -B tools/docs/build_site.py '$(OUT)/manual' $(LIBRARY)

dist: PACKED_TARGET := //cmd:static_programs
dist: PACKED := $(STATIC_PROGRAMS)
image: PACKED_TARGET := //packaging:image_programs
image: PACKED := $(IMAGE_PROGRAMS)
dist image:
	@tools/setup programs library packaging $(CROSS)
	@$(if $(CROSS),$(BAZEL) build $(CALM) $(FLAGS) --config=arm64 -c opt $(PACKED_TARGET))
	@$(BAZEL) build $(CALM) $(FLAGS) -c opt $(PACKED_TARGET)
	@ETCD_TAGS='$(ETCD_TAGS)' packaging/$@ '$(OUT)' $(PACKED) $(if $(CROSS),$(call for_arm64,$(PACKED)))

dist: ## Build, and make tarballs for any Linux in dist/: CROSS=arm64
image: ## Build, and make container images in dist/: CROSS=arm64 ETCD_TAGS='...'

release: ## Build every artifact with checksums, then install and try each: STEPS='...'
	@BAZEL='$(BAZEL)' tools/release '$(OUT)' $(STEPS)

run: server ## Build and serve: DATA=data LISTEN=127.0.0.1:2379 ARGS='...'
	@tools/serve '$(LISTEN)' '$(DATA)' $(ARGS)

cluster: programs ## Build and serve three members: DATA=data MEMBERS=3 ARGS='...'
	@tools/cluster '$(MEMBERS)' '$(DATA)' $(ARGS)

check: ## Format, layers, links and the other rules; compiles nothing.
	@tools/setup programs checks
	@$(BAZEL) test $(CALM) $(FLAGS) $(CHECKS)

test: ## The first tier of tests, or any others: TESTS=//wal/... FLAGS='...'
ifeq ($(TESTS),)
	@tools/setup programs unit
	@BAZEL='$(BAZEL)' tools/run_tests.py $(CALM) $(FLAGS) $(call targets_in,tests/first_tier.txt); status=$$?; \
	  echo 'Left out: clusters of processes, comparisons with etcd, PostgreSQL, Kubernetes, backups, the bindings,'; \
	  echo 'packages, the manual, the other unit tests, linters and sanitizers. `make test-all` runs everything.'; \
	  exit $$status
else
	@BAZEL='$(BAZEL)' tools/setup_for_tests $(TESTS)
	@BAZEL='$(BAZEL)' tools/run_tests.py $(CALM) $(FLAGS) $(TESTS)
endif

test-all: setup ## Every test and check, and the storage code with sanitizers.
	@BAZEL='$(BAZEL)' tools/run_tests.py --all $(CALM) $(FLAGS)

test-upgrade: setup programs ## Upgrades from the real previous release, and back: ARGS='-k OnRaft'
	@releases=$$(BAZEL='$(BAZEL)' tools/previous_releases) && \
	  /usr/bin/python3 -B tests/releases/upgrade/upgrade_test.py bazel-bin/cmd $$releases $(ARGS)

soak: setup ## Property tests, model tests and simulators on fresh seeds: MINUTES=30
	@$(BAZEL) build $(CALM) $(FLAGS) //engine/btree:btree_test //engine:index_file_test \
	  //engine:store_model_test //tests/library/api:api_test //tests/backup/archive:model_test \
	  //raft:random_test //tests/group:simulation_test //tests/correctness/sim //tests/correctness/sim:client_test \
	  //tests/correctness/faults:sweep_test //tests/correctness/whole //tests/correctness/whole:processes_test
	@python3 tools/soak.py '$(MINUTES)'

test-arm64: setup ## The engine, the log and the programs for arm64, under qemu-user.
	@tools/setup arm64
	@$(BAZEL) build $(CALM) $(FLAGS) --config=arm64 //cmd:static_programs //packaging:image_programs
	@$(BAZEL) test $(CALM) $(FLAGS) --config=arm64 //engine/... //wal/...
	@$(BAZEL) test $(CALM) $(FLAGS) //tests/releases/packages:arm64_test \
	  $(foreach program,$(call for_arm64,$(STATIC_PROGRAMS) $(IMAGE_PROGRAMS)),--test_arg=$(abspath $(program)))

bench: setup ## The benchmarks, next to etcd and the bare disk: ARGS='--rounds 5'
	@$(BAZEL) build $(CALM) $(FLAGS) //cmd:stratad //cmd:stratautl //bench/...
	@tools/bench $(ARGS)

bench-processes: setup ## Four processes on one store, next to SQLite and LMDB: ARGS=--processes=8
	@$(BAZEL) build $(CALM) $(FLAGS) //bench:processes
	@mkdir -p .cache/bench
	@bazel-bin/bench/processes --dir=.cache/bench $(ARGS)

bench-python: ## The Python module, next to py-lmdb and plyvel: ARGS='--keys 1000000'
	@tools/setup programs library pybench
	@$(BAZEL) build $(CALM) $(FLAGS) -c opt //packaging:libstrata
	@LD_LIBRARY_PATH=$(LIBRARY) /usr/bin/python3 -B bench/python_compare.py --package $(LIBRARY)/python $(ARGS)

asan ubsan tsan:
	@BAZEL='$(BAZEL)' tools/setup_for_tests $(or $(TESTS),//...)
	@BAZEL='$(BAZEL)' tools/run_tests.py $(CALM) --config=$@ $(FLAGS) $(or $(TESTS),//...)

asan: ## The tests with the address and undefined-behaviour sanitizers.
ubsan: ## The tests with the undefined-behaviour sanitizer.
tsan: ## The tests with the thread sanitizer.

coverage: setup ## Line coverage by the tests: TESTS=//engine/...
	@BAZEL='$(BAZEL)' tools/build/coverage.sh $(or $(TESTS),//...)

compdb: setup ## compile_commands.json, for clangd and other editors.
	@BAZEL='$(BAZEL)' python3 tools/build/compile_commands.py --config=apart $(FLAGS)

format: ## Format every C++ file.
	@tools/setup checks
	@git ls-files -z '*.cc' '*.h' | xargs -0 clang-format-22 -i
