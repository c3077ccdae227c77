#pragma once

#include <cstddef>
#include <cstdint>
#include <istream>
#include <string>
#include <string_view>

#include "base/status.h"

namespace strata::text {

// Reads a text of any length by lines, which end with LF, CR LF or CR. Decodes
// it as DecodeText does. Used by one thread.
class LineReader {
 public:
  // `in` must outlive the reader.
  LineReader(std::istream* in, uint64_t max_line_bytes)
      : in_(in), max_line_bytes_(max_line_bytes) {}

  // Returns the next line with its end, valid until the next call; empty after
  // the last. InvalidArgument if it is too long or has a NUL byte.
  StatusOr<std::string_view> Next();
  // The first 64 KiB or so. Call before Next.
  StatusOr<std::string_view> Head();

  uint64_t lines() const { return lines_; }  // that Next has returned
  uint64_t read_bytes() const { return read_bytes_; }

 private:
  Status Fill();

  std::istream* const in_;
  const uint64_t max_line_bytes_;
  std::string wide_mark_;  // the byte order mark, if the text is wide
  std::string text_;
  size_t next_ = 0;  // in text_
  uint64_t lines_ = 0;
  uint64_t read_bytes_ = 0;
};

std::string_view WithoutLineEnd(std::string_view line);

}  // namespace strata::text
