#include "bench/engines/records_access.h"

#include <algorithm>
#include <utility>

#include "bench/engines/engines.h"
#include "bench/engines/suite_reads.h"

namespace strata::bench {

StoredRecords::StoredRecords(const Records* records, uint64_t min_bytes)
    : all_(records->all),
      row_bytes_(records->bytes() / all_.size()),
      size_(std::max<uint64_t>(all_.size(), min_bytes / row_bytes_)) {}

std::string StoredRecords::Key(uint64_t number) const {
  if (size_ == all_.size()) return all_[number].key;
  const std::string copy = std::to_string(number / all_.size());
  const size_t digits = std::to_string(size_ / all_.size()).size();
  std::string key(digits - copy.size(), '0');
  key.append(copy).append(all_[number % all_.size()].key);
  return key;
}

void StoredRecords::Digest(uint64_t first, uint64_t count,
                           ValueDigest* digest) const {
  for (uint64_t i = first; i < std::min(first + count, size_); ++i) {
    digest->Add(Value(i));
  }
}

Status ValueSink::AddRange(StoreReader* reader, std::string_view from,
                           uint64_t rows) {
  return reader->Scan(
      from, /*reverse=*/false, rows,
      [this](std::string_view, std::string_view value) { Add(value); });
}

Status ValueSink::Expect(const ValueDigest& written) {
  const ValueDigest read = std::exchange(digest_, {});
  return read.bytes == written.bytes && read.last_bytes == written.last_bytes
             ? Status::Ok()
             : WrongReadError();
}

Status BatchLoader::Put(std::string_view key, std::string_view value,
                        bool last) {
  // Leaves room for the keys and a request's own bytes in Strata's limit.
  constexpr uint64_t kMaxBytes = 256 << 10;
  batch_.push_back({.key = key, .value = value});
  bytes_ += value.size();
  if (batch_.size() < kMaxRecords && bytes_ < kMaxBytes && !last) {
    return Status::Ok();
  }
  RETURN_IF_ERROR(store_->Write(batch_));
  batch_.clear();
  bytes_ = 0;
  return monitor_->CheckInterrupt();
}

PreparedReads::PreparedReads(const StoredRecords* records, uint64_t calls,
                             uint64_t rows,
                             const std::function<uint64_t(uint64_t)>& first,
                             bool many)
    : records_(records),
      rows_(rows),
      many_(many),
      numbers_(calls),
      key_sizes_(calls) {
  for (uint64_t i = 0; i < calls; ++i) {
    numbers_[i] = first(i);
    const std::string key = records->Key(numbers_[i]);
    keys_ += key;
    key_sizes_[i] = key.size();
  }
}

StatusOr<ReadCost> PreparedReads::Run(StoreReader* reader, Duration limit) {
  // Reading the clock after each short call would add to its time.
  constexpr uint64_t kCallsPerClockRead = 32, kRowsOfLongCall = 100;
  const bool copied = reader->GetCopies();
  const char* at = keys_.data();
  std::vector<std::string_view> group;
  const StoreReader::Visit copy =
      [this](std::string_view, std::string_view value) { sink_.Add(value); };
  ReadCost cost;
  const Clock::time_point start = Clock::now();
  for (const uint16_t size : key_sizes_) {
    if (many_) {
      group.emplace_back(at, size);
      if (group.size() == kManyKeys || cost.calls + 1 == key_sizes_.size()) {
        RETURN_IF_ERROR(reader->GetMany(group, copy));
        group.clear();
      }
    } else if (rows_ == kGet) {
      ASSIGN_OR_RETURN(const auto value, reader->Get({at, size}));
      const std::string_view bytes = value.value_or("");
      copied ? sink_.AddCopy(bytes) : sink_.Add(bytes);
    } else {
      RETURN_IF_ERROR(sink_.AddRange(reader, {at, size}, rows_));
    }
    at += size;
    ++cost.calls;
    const bool looks = many_ ? group.empty()
                             : cost.calls % kCallsPerClockRead == 0 ||
                                   rows_ >= kRowsOfLongCall;
    if (looks && Clock::now() - start > limit) break;
  }
  cost.seconds = Seconds(Clock::now() - start);
  ValueDigest written;
  for (const uint64_t first : std::span(numbers_).first(cost.calls)) {
    const auto rows = std::clamp<uint64_t>(rows_, 1, records_->size() - first);
    records_->Digest(first, rows, &written);
    cost.rows += rows;
  }
  RETURN_IF_ERROR(sink_.Expect(written));
  return cost;
}

Status VerifyRecords(const Records& records, StoreReader* reader) {
  const std::vector<DataRecord>& all = records.all;
  size_t next = 0;
  bool right = true;
  const auto visit = [&](std::string_view key, std::string_view value) {
    right = right && next < all.size() && key == all[next].key &&
            value == all[next].value;
    ++next;
  };
  RETURN_IF_ERROR(reader->Scan("", /*reverse=*/false, UINT64_MAX, visit));
  return right && next == all.size() ? Status::Ok() : WrongReadError();
}

Status SettleStore(const std::string& engine, const StoreOptions& options,
                   const Monitor& monitor) {
  {
    ASSIGN_OR_RETURN(const auto store, OpenStore(engine, options));
    RETURN_IF_ERROR(AwaitQuiet(options.directory, monitor).status());
  }
  return SyncFiles(options.directory, /*evict=*/false);
}

}  // namespace strata::bench
