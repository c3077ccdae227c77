#pragma once

#include "extras/archive/store/open.h"
#include "strata/archive_options.h"

namespace strata {

// Reaches S3 through a pointer, so that the archiver does not link it.
struct S3Driver {
  decltype(&archive::OpenObjectStore) open = nullptr;
};

}  // namespace strata
