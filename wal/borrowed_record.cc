#include "wal/borrowed_record.h"

namespace strata::wal {

std::string_view BorrowedRecord::last_data() const {
  const std::string_view data = entry_->data;
  return data.substr(data.size() - kSectorBytes);
}

uint64_t BorrowedRecord::last_data_offset() const {
  return head_.bytes().size() + entry_->data.size() - kSectorBytes;
}

std::string BorrowedRecord::Prefix(uint64_t bytes) const {
  std::string prefix(head_.bytes());
  prefix.append(entry_->data, 0, bytes - prefix.size());
  return prefix;
}

// The file's whole pages come from the entry, and the two ends from copies.
Status BorrowedRecord::WriteTo(const Write& write, uint64_t offset,
                               uint64_t from, std::string_view after) const {
  constexpr uint64_t kPageBytes = 4096;
  const std::string_view data = entry_->data;
  const uint64_t head = head_.bytes().size();
  const uint64_t begin = 2 * kPageBytes - offset % kPageBytes;
  const uint64_t end =
      (offset + head + data.size()) / kPageBytes * kPageBytes - offset;
  std::string copy = Prefix(begin);
  RETURN_IF_ERROR(write(offset + from, std::string_view(copy).substr(from)));
  RETURN_IF_ERROR(
      write(offset + begin, data.substr(begin - head, end - begin)));
  copy = data.substr(end - head);
  copy.resize(bytes() - end);
  copy += after;
  return copy.empty() ? Status::Ok() : write(offset + end, copy);
}

}  // namespace strata::wal
