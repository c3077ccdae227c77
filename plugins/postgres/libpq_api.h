#pragma once

// libpq's header, which Debian installs in a subfolder. Include nothing else
// here: libpq_lazy.cc gives these declarations hidden visibility.
#if __has_include(<libpq-fe.h>)
#include <libpq-fe.h>
#else
#include <postgresql/libpq-fe.h>
#endif
