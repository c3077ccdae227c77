#ifndef STRATA_ARCHIVE_WRITER_S3_DRIVER_H_
#define STRATA_ARCHIVE_WRITER_S3_DRIVER_H_

#include "archive/store/open.h"
#include "strata/archive_options.h"

namespace strata {

// Reaches S3 through a pointer, so that the archiver does not link it.
struct S3Driver {
  decltype(&archive::OpenObjectStore) open = nullptr;
};

}  // namespace strata

#endif  // STRATA_ARCHIVE_WRITER_S3_DRIVER_H_
