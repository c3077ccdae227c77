#include "extras/archive/store/names.h"

#include <string>

#include "base/format.h"
#include "base/text.h"
#include "extras/archive/store/object_store.h"

namespace strata::archive {

bool IsObjectName(std::string_view name) {
  constexpr size_t kMaxNameBytes = 255;
  char previous = '/';
  for (const char c : name) {
    const bool anywhere = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                          (c >= '0' && c <= '9') || c == '-' || c == '_';
    if (!anywhere && (previous == '/' || (c != '.' && c != '/'))) return false;
    previous = c;
  }
  return previous != '/' && name.size() <= kMaxNameBytes;
}

Status CheckObject(std::string_view name, uint64_t bytes) {
  if (!IsObjectName(name)) {
    return InvalidArgumentError(
        Format("invalid object name {}", QuotedShort(name)));
  }
  if (bytes > kMaxObjectBytes) {
    return InvalidArgumentError(
        Format("object {} has {} bytes; the limit is {}", name, bytes,
               kMaxObjectBytes));
  }
  return Status::Ok();
}

Status CheckFolder(std::string_view folder) {
  if (folder.empty() || (folder.ends_with('/') &&
                         IsObjectName(folder.substr(0, folder.size() - 1)))) {
    return Status::Ok();
  }
  return InvalidArgumentError(
      Format("invalid folder name {}", QuotedShort(folder)));
}

}  // namespace strata::archive
