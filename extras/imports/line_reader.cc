#include "extras/imports/line_reader.h"

#include <cerrno>
#include <cstring>

#include "base/cli/encoding.h"
#include "base/format.h"

namespace strata::text {
namespace {

constexpr size_t kChunkBytes = 64 << 10;  // whole code units

std::string ReadChunk(std::istream* in, size_t size) {
  std::string bytes(size, '\0');
  in->read(bytes.data(), static_cast<std::streamsize>(size));
  bytes.resize(static_cast<size_t>(in->gcount()));
  return bytes;
}

}  // namespace

Status LineReader::Fill() {
  std::string bytes = ReadChunk(in_, kChunkBytes);
  const bool is_first = read_bytes_ == 0;
  if (is_first && IsWideText(bytes)) wide_mark_ = ByteOrderMarkOf(bytes);
  if (wide_mark_.size() == 2 && bytes.size() == kChunkBytes) {
    // A surrogate pair stays together.
    const char high = bytes[kChunkBytes - (wide_mark_[0] == '\xfe' ? 2 : 1)];
    if ((high & 0xfc) == 0xd8) bytes += ReadChunk(in_, 2);
  }
  if (in_->bad()) return ErrnoError("cannot read it", errno);
  read_bytes_ += bytes.size();
  text_.erase(0, next_);
  next_ = 0;
  if (is_first) {
    text_ = DecodeText(bytes);
  } else {
    text_ += wide_mark_.empty() ? bytes : DecodeText(wide_mark_ + bytes);
  }
  return Status::Ok();
}

StatusOr<std::string_view> LineReader::Head() {
  if (read_bytes_ == 0) RETURN_IF_ERROR(Fill());
  return std::string_view(text_);
}

StatusOr<std::string_view> LineReader::Next() {
  for (size_t size = 0;;) {
    const std::string_view rest = std::string_view(text_).substr(next_);
    size += std::strcspn(text_.c_str() + next_ + size, "\r\n");  // or to a NUL
    if (size > max_line_bytes_) {
      return InvalidArgumentError(
          Format("it is longer than {} bytes", max_line_bytes_));
    }
    const std::string_view end = rest.substr(size, 2);
    if (end.starts_with('\0')) {
      return InvalidArgumentError(
          "there is a NUL byte, so this is not text; unpack it, or export it "
          "as JSON Lines or CSV");
    }
    if (end.size() < 2 && in_->good()) {
      RETURN_IF_ERROR(Fill());
      continue;
    }
    const std::string_view line =
        rest.substr(0, size + (end == "\r\n" ? 2 : 1));
    next_ += line.size();
    if (!line.empty()) ++lines_;
    return line;
  }
}

std::string_view WithoutLineEnd(std::string_view line) {
  return line.substr(0, line.find_last_not_of("\r\n") + 1);
}

}  // namespace strata::text
