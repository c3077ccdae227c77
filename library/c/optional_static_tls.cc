// In a library that is loaded with dlopen, a thread's first access to a
// thread_local allocates, and glibc aborts if that fails. The initial-exec
// model avoids this, but then dlopen fails when static TLS has run out.
//
// If a library has a TLS descriptor, glibc puts all its thread_locals into
// static TLS if there is room, and loads it either way. On arm64 the compiler
// uses descriptors. On x86-64 their calls clobber registers before glibc 2.40,
// so this file adds one that is never called.
#ifdef __x86_64__

extern "C" {
[[gnu::used, gnu::visibility("hidden")]] thread_local char optional_static_tls;
}

namespace {

// A constructor, so that the linker keeps it.
[[gnu::constructor]] void AskForStaticTls() {
  asm volatile(
      "jmp 1f\n"
      "leaq optional_static_tls@TLSDESC(%%rip), %%rax\n"
      "call *optional_static_tls@TLSCALL(%%rax)\n"
      "1:" ::
          : "rax");
}

}  // namespace

#endif
