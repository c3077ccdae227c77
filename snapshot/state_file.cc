#include "snapshot/state_file.h"

#include <zstd.h>

#include <algorithm>
#include <memory>
#include <streambuf>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "base/host/allocation.h"

namespace strata::snapshot {
namespace {

constexpr std::string_view kStateMagic = "STRATAS1";
constexpr size_t kStateBlockBytes = 256 << 10;
constexpr size_t kSizesBytes = 8;
constexpr size_t kBlockHeadBytes = kSizesBytes + 4;
constexpr int kStateZstdLevel = 1;

class StateOutput final : public std::streambuf {
 public:
  StateOutput(LogIndex index, const ByteSink& sink) : sink_(sink) {
    CheckAllocation(zstd_ != nullptr);
    std::string header(kStateMagic);
    AppendLittle64(&header, index.value());
    crc_ = crc32c::Value(header);
    status_ = sink_(header);
    setp(state_.data(), state_.data() + state_.size());
  }

  Status Finish() {
    if (pptr() != pbase()) WriteBlock();
    WriteBlock();
    return status_;
  }
  const Status& status() const { return status_; }

 private:
  int_type overflow(int_type next) override {
    if (pptr() != pbase()) WriteBlock();
    if (!status_.ok()) return traits_type::eof();
    if (next == traits_type::eof()) return traits_type::not_eof(next);
    return sputc(traits_type::to_char_type(next));
  }

  // Compresses and writes the buffered state as one block. With an empty
  // buffer, it writes the empty block that marks the end of the file.
  void WriteBlock() {
    if (!status_.ok()) return;
    const auto bytes = static_cast<size_t>(pptr() - pbase());
    char* const frame = block_.data() + kBlockHeadBytes;
    const size_t stored =
        bytes == 0 ? 0
                   : ZSTD_compressCCtx(zstd_.get(), frame,
                                       block_.size() - kBlockHeadBytes, pbase(),
                                       bytes, kStateZstdLevel);
    if (ZSTD_isError(stored) != 0) {
      status_ = ResourceExhaustedError(
          Format("cannot compress: {}", ZSTD_getErrorName(stored)));
      return;
    }
    StoreLittle32(block_.data(), static_cast<uint32_t>(stored));
    StoreLittle32(block_.data() + 4, static_cast<uint32_t>(bytes));
    crc_ = crc32c::Extend(crc_, {block_.data(), kSizesBytes});
    crc_ = crc32c::Extend(crc_, {frame, stored});
    StoreLittle32(block_.data() + kSizesBytes, crc_);
    status_ = sink_({block_.data(), kBlockHeadBytes + stored});
    setp(state_.data(), state_.data() + state_.size());
  }

  const ByteSink& sink_;
  const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> zstd_{
      ZSTD_createCCtx(), ZSTD_freeCCtx};
  std::string state_ = std::string(kStateBlockBytes, '\0');
  std::string block_ =
      std::string(kBlockHeadBytes + ZSTD_compressBound(kStateBlockBytes), '\0');
  uint32_t crc_ = 0;
  Status status_;
};

// Reads and verifies the part that `checker` wants next.
Status ReadPart(const File& file, StateChecker* checker, std::string* part) {
  part->resize(checker->wanted());
  const Status read =
      file.ReadAt(checker->offset(), part->size(), part->data());
  if (read.code() == Code::kOutOfRange) return checker->Finish();
  RETURN_IF_ERROR(read);
  return checker->Add(*part);
}

class StateInput final : public std::streambuf {
 public:
  explicit StateInput(const File& file) : file_(file), checker_(file.path()) {}

  const Status& status() const { return status_; }

 private:
  int_type underflow() override {
    while (status_.ok() && checker_.wanted() > 0) {
      const size_t bytes = checker_.state_bytes();
      status_ = ReadPart(file_, &checker_, &part_);
      if (!status_.ok() || bytes == 0) continue;
      state_.resize(bytes);
      if (ZSTD_decompress(state_.data(), bytes, part_.data(), part_.size()) !=
          bytes) {
        status_ = checker_.Damage("the block before it cannot be decompressed");
        break;
      }
      setg(state_.data(), state_.data(), state_.data() + bytes);
      return traits_type::to_int_type(state_.front());
    }
    return traits_type::eof();
  }

  const File& file_;
  StateChecker checker_;
  std::string part_;
  std::string state_;
  Status status_;
};

}  // namespace

Status StateChecker::Damage(std::string_view what) const {
  return DataLossError(Format("{} offset {}: {}", name_, offset_, what));
}

Status StateChecker::Add(std::string_view bytes) {
  while (!bytes.empty()) {
    if (wanted() == 0) return Damage("bytes follow the end of the snapshot");
    const std::string_view taken = bytes.substr(0, wanted());
    bytes.remove_prefix(taken.size());
    part_.append(taken);
    if (wanted() > 0) break;
    RETURN_IF_ERROR(CheckPart());
    offset_ += part_.size();
    part_.clear();
  }
  return Status::Ok();
}

Status StateChecker::CheckPart() {
  part_bytes_ = kBlockHeadBytes;
  if (offset_ == 0) {
    if (!part_.starts_with(kStateMagic))
      return Damage("this is not the snapshot of a state machine");
    index_ = LogIndex(LoadLittle64(part_.data() + kStateMagic.size()));
    crc_ = crc32c::Value(part_);
    return Status::Ok();
  }
  if (std::exchange(state_bytes_, 0) > 0) {
    crc_ = crc32c::Extend(crc_, part_);
  } else {
    part_bytes_ = LoadLittle32(part_.data());
    state_bytes_ = LoadLittle32(part_.data() + 4);
    stored_crc_ = LoadLittle32(part_.data() + kSizesBytes);
    crc_ = crc32c::Extend(crc_, std::string_view(part_).substr(0, kSizesBytes));
    if (state_bytes_ > kStateBlockBytes ||
        part_bytes_ > ZSTD_compressBound(kStateBlockBytes) ||
        (part_bytes_ == 0) != (state_bytes_ == 0)) {
      return Damage("a block has invalid sizes");
    }
    if (part_bytes_ > 0) return Status::Ok();
  }
  return crc_ == stored_crc_ ? Status::Ok() : Damage("checksum mismatch");
}

Status StateChecker::Finish() const {
  return wanted() == 0 ? Status::Ok() : Damage("the snapshot is truncated");
}

Status WriteState(LogIndex index,
                  const std::function<Status(std::ostream&)>& save,
                  const ByteSink& sink) {
  StateOutput output(index, sink);
  std::ostream out(&output);
  out.imbue(std::locale::classic());  // the reader may have another locale
  const Status saved = save(out);
  RETURN_IF_ERROR(output.status());
  RETURN_IF_ERROR(saved);
  if (!out) return InternalError("the snapshot's stream has failed");
  return output.Finish();
}

Status CopyState(const File& file, LogIndex index, const ByteSink& sink) {
  StateChecker checker(file.path());
  for (std::string part; checker.wanted() > 0;) {
    RETURN_IF_ERROR(ReadPart(file, &checker, &part));
    if (checker.index() != index) {
      return DataLossError(
          Format("{} offset 8: the snapshot is of entry {}, and not of {}",
                 file.path(), checker.index(), index));
    }
    RETURN_IF_ERROR(sink(part));
  }
  return Status::Ok();
}

Status ReadState(const File& file, LogIndex index,
                 const std::function<Status(std::istream&)>& restore) {
  RETURN_IF_ERROR(
      CopyState(file, index, [](std::string_view) { return Status::Ok(); }));
  StateInput input(file);
  std::istream in(&input);
  in.imbue(std::locale::classic());
  Status restored = restore(in);
  RETURN_IF_ERROR(input.status());
  return restored;
}

}  // namespace strata::snapshot
