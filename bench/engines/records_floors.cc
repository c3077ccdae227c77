#include "bench/engines/records_floors.h"

#include <zdict.h>
#include <zstd.h>

#include <algorithm>
#include <memory>
#include <vector>

#include "base/crc32c_copy.h"
#include "base/env.h"
#include "base/random.h"
#include "bench/engines/suite_reads.h"
#include "bench/workloads/distributions.h"

namespace strata::bench {
namespace {

constexpr size_t kMaxBareRecordBytes =
    kMaxRecordKeyBytes + kMaxRecordValueBytes;

std::string BareRecord(const StoredRecords& records, uint64_t number) {
  return records.Key(number).append(records.Value(number));
}

// With the sizes of engine/btree/zstd/codec.cc. Empty if there are too few
// records.
std::string TrainOnRecords(const StoredRecords& records, uint64_t seed) {
  constexpr size_t kTrainingBytes = 1 << 20, kSampleBytes = 16 << 10;
  constexpr size_t kDictionaryBytes = 64 << 10;
  const Permutation shuffled(records.size(), seed);
  std::string samples;
  std::vector<size_t> sizes;
  while (sizes.size() < records.size() && samples.size() < kTrainingBytes) {
    const std::string row = BareRecord(records, shuffled(sizes.size()));
    sizes.push_back(std::min(row.size(), kSampleBytes));
    samples.append(row, 0, sizes.back());
  }
  std::string trained(std::min(samples.size() / 8, kDictionaryBytes), '\0');
  const size_t bytes =
      ZDICT_trainFromBuffer(trained.data(), trained.size(), samples.data(),
                            sizes.data(), static_cast<unsigned>(sizes.size()));
  trained.resize(ZDICT_isError(bytes) != 0 ? 0 : bytes);
  return trained;
}

template <typename Object>
using ZstdOwner = std::unique_ptr<Object, size_t (*)(Object*)>;

Status FromZstd(size_t result) {
  if (ZSTD_isError(result) == 0) return Status::Ok();
  return InternalError(ZSTD_getErrorName(result)).WithContext("zstd");
}

}  // namespace

Status WriteBareRecords(const StoredRecords& records, const std::string& path) {
  // Large, aligned writes give the page cache large folios, which take the
  // fewest page faults.
  constexpr size_t kWriteBytes = 2 << 20;
  ASSIGN_OR_RETURN(const auto file,
                   Env::Posix()->Open(path, OpenMode::kCreateNew));
  std::string buffer;
  uint64_t end = 0;
  for (uint64_t number = 0; number < records.size(); ++number) {
    buffer.append(records.Key(number)).append(records.Value(number));
    if (buffer.size() < kWriteBytes) continue;
    RETURN_IF_ERROR(file->WriteAt(end, {buffer.data(), kWriteBytes}));
    end += kWriteBytes;
    buffer.erase(0, kWriteBytes);
  }
  RETURN_IF_ERROR(file->WriteAt(end, buffer));
  return file->Sync();
}

StatusOr<double> FirstReadFloor(const StoredRecords& records,
                                const std::string& path, uint64_t seed) {
  struct Place {
    uint64_t offset, bytes, value_bytes;
    uint32_t checksum;
  };
  const Permutation shuffled(records.size(), seed);
  std::vector<Place> places(records.size());
  uint64_t end = 0;
  for (uint64_t number = 0; number < records.size(); ++number) {
    const std::string row = BareRecord(records, number);
    places[shuffled(number)] = {end, row.size(), records.Value(number).size(),
                                crc32c::Extend(0, row)};
    end += row.size();
  }
  ASSIGN_OR_RETURN(const auto file,
                   Env::Posix()->Open(path, OpenMode::kReadOnly));
  ASSIGN_OR_RETURN(const auto mapping, file->Map(end, {}));
  std::string verified(kMaxBareRecordBytes, '\0');
  ValueSink sink;
  const CostMeter meter;
  for (const auto& [offset, bytes, value_bytes, checksum] : places) {
    if (crc32c::CopyLongAndExtend(0, mapping->data() + offset, bytes,
                                  verified.data()) != checksum) {
      return WrongReadError();
    }
    sink.Add({verified.data() + bytes - value_bytes, value_bytes});
  }
  const double seconds = meter.Per(places.size()).seconds;
  ValueDigest written;
  records.Digest(0, records.size(), &written);
  RETURN_IF_ERROR(sink.Expect(written));
  return seconds;
}

StatusOr<double> RandomPagesFloor(const std::string& path, uint64_t rows,
                                  uint64_t row_bytes, uint64_t seed) {
  constexpr uint64_t kPageBytes = 4096;
  const uint64_t bytes = (row_bytes + kPageBytes - 1) / kPageBytes * kPageBytes;
  ASSIGN_OR_RETURN(const auto file,
                   Env::Posix()->Open(path, OpenMode::kReadOnly));
  ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  file->DropCache(0);
  ASSIGN_OR_RETURN(const auto mapping, file->Map(size, {}));
  Random random(seed);
  std::vector<uint64_t> offsets(rows);
  for (uint64_t& offset : offsets) offset = random.Below(size / bytes) * bytes;
  std::string copy(bytes, '\0');
  const CostMeter meter;
  for (const uint64_t offset : offsets) mapping->Prefetch(offset, bytes);
  for (const uint64_t offset : offsets) {
    RETURN_IF_ERROR(file->ReadAt(offset, bytes, copy.data()));
  }
  return meter.Per(1).seconds;
}

StatusOr<double> DecompressionFloor(const StoredRecords& records,
                                    uint64_t seed) {
  constexpr uint64_t kTimedBytes = 16 << 20;
  const std::string dictionary = TrainOnRecords(records, ~seed);
  const ZstdOwner<ZSTD_CCtx> encoder(ZSTD_createCCtx(), ZSTD_freeCCtx);
  const ZstdOwner<ZSTD_DCtx> decoder(ZSTD_createDCtx(), ZSTD_freeDCtx);
  if (!encoder || !decoder) return ResourceExhaustedError("out of memory");
  RETURN_IF_ERROR(FromZstd(ZSTD_CCtx_loadDictionary(
      encoder.get(), dictionary.data(), dictionary.size())));
  RETURN_IF_ERROR(FromZstd(ZSTD_DCtx_loadDictionary(
      decoder.get(), dictionary.data(), dictionary.size())));
  const Permutation shuffled(records.size(), seed);
  std::vector<std::string> frames(
      std::min(records.size(), kTimedBytes / records.row_bytes()));
  std::string buffer(ZSTD_compressBound(kMaxBareRecordBytes), '\0');
  for (size_t i = 0; i < frames.size(); ++i) {
    const std::string row = BareRecord(records, shuffled(i));
    const size_t bytes = ZSTD_compress2(encoder.get(), buffer.data(),
                                        buffer.size(), row.data(), row.size());
    RETURN_IF_ERROR(FromZstd(bytes));
    frames[i].assign(buffer, 0, bytes);
  }
  const CostMeter meter;
  for (const std::string& frame : frames) {
    RETURN_IF_ERROR(FromZstd(ZSTD_decompressDCtx(decoder.get(), buffer.data(),
                                                 buffer.size(), frame.data(),
                                                 frame.size())));
  }
  return meter.Per(frames.size()).seconds;
}

}  // namespace strata::bench
