# make reads this file before jemalloc's Makefile; see .cargo/compilers.toml. That Makefile optimizes every file three times, but
# tikv-jemalloc-sys links only the position-independent objects, which this file does not affect.
ifeq ($(CARGO_PKG_NAME),tikv-jemalloc-sys)
override C_OBJS :=
# These objects only yield a list of symbols. CPPFLAGS comes last on the command line, and repeats Cargo's optimization level.
%.sym.o: CPPFLAGS += -O0 -g0 -Dalways_inline=
# The Makefile asks for debug information even if Cargo's profile does not.
ifeq ($(DEBUG),false)
%.pic.o: CPPFLAGS += -g0
endif
endif
