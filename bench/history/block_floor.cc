#include "bench/history/block_floor.h"

#include <zstd.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/env.h"
#include "bench/engines/suite_reads.h"

namespace strata::bench {
namespace {

constexpr size_t kFloorBlocks = 1000;
constexpr int64_t kFloorBlockVersions = 32;

// The last versions of random keys.
StatusOr<std::string> DrawBlock(HistoryModel* model, Random* random) {
  std::string block;
  int64_t left = kFloorBlockVersions;
  const auto add = [&](auto key, auto value, auto author) {
    block.append(key).append(value).append(author);
    --left;
  };
  while (left > 0) {
    const auto at = random->Between(kFirstChange, model->last_revision());
    RETURN_IF_ERROR(model->Changes(
        {ChangeQuery::kKey, model->ChangeAt(at).key, left}, add));
  }
  return block;
}

}  // namespace

StatusOr<double> BlockFloor(HistoryModel* model, const std::string& path,
                            uint64_t seed) {
  struct Place {
    size_t offset, bytes;
    uint32_t checksum;
  };
  const size_t copies =
      1 + model->last_revision() / kFloorBlockVersions / kFloorBlocks;
  Random random(seed);
  std::vector<Place> places(kFloorBlocks);
  std::string frames, frame, plain;
  for (size_t i = 0; i < places.size(); ++i) {
    ASSIGN_OR_RETURN(const std::string block, DrawBlock(model, &random));
    plain.resize(std::max(plain.size(), block.size()));
    frame.resize(ZSTD_compressBound(block.size()));
    const size_t size = ZSTD_compress(frame.data(), frame.size(), block.data(),
                                      block.size(), ZSTD_CLEVEL_DEFAULT);
    if (ZSTD_isError(size) != 0) return InternalError(ZSTD_getErrorName(size));
    frame.resize(size);
    places[i] = {frames.size(), size, crc32c::Value(frame)};
    std::swap(places[i], places[random.Below(i + 1)]);
    frames += frame;
  }
  ASSIGN_OR_RETURN(const auto file,
                   Env::Posix()->Open(path, OpenMode::kCreate));
  for (size_t copy = 0; copy < copies; ++copy)
    RETURN_IF_ERROR(file->WriteAt(copy * frames.size(), frames));
  for (Place& place : places)
    place.offset += random.Below(copies) * frames.size();
  ASSIGN_OR_RETURN(const auto mapping, file->Map(copies * frames.size(), {}));
  const std::unique_ptr<ZSTD_DCtx, size_t (*)(ZSTD_DCtx*)> context(
      ZSTD_createDCtx(), ZSTD_freeDCtx);
  const CostMeter meter;
  for (const auto& [offset, bytes, checksum] : places) {
    const char* const stored = mapping->data() + offset;
    if (crc32c::Value({stored, bytes}) != checksum ||
        ZSTD_isError(ZSTD_decompressDCtx(context.get(), plain.data(),
                                         plain.size(), stored, bytes)) != 0)
      return WrongReadError();
  }
  const double seconds = meter.Per(places.size()).cpu_seconds;
  RETURN_IF_ERROR(Env::Posix()->Remove(path));
  return seconds;
}

}  // namespace strata::bench
