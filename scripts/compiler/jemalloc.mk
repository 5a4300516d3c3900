# make reads this file before jemalloc's Makefile; see .cargo/compilers.toml. That Makefile optimizes every file three times, but
# tikv-jemalloc-sys links only the position-independent objects, which this file does not affect.
ifeq ($(CARGO_PKG_NAME),tikv-jemalloc-sys)
override C_OBJS :=
# These objects only yield a list of symbols.
%.sym.o: CFLAGS += -O0 -g0
endif
