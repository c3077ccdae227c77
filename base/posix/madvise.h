#pragma once

#include <sys/mman.h>

// glibc defines these since 2.35. Linux before 5.14 rejects them with EINVAL.
#ifndef MADV_POPULATE_READ
#define MADV_POPULATE_READ 22
#define MADV_POPULATE_WRITE 23
#endif
