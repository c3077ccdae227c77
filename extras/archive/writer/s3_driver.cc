#include "extras/archive/writer/s3_driver.h"

namespace strata {

const S3Driver* GetS3Driver() {
  static constexpr S3Driver kDriver = {.open = &archive::OpenObjectStore};
  return &kDriver;
}

}  // namespace strata
