#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"

struct ZSTD_CCtx_s;
struct ZSTD_DCtx_s;

namespace strata::rpc::peer {

// A streaming zstd (RFC 8878) compressor. Used by one thread.
class ZstdWriter {
 public:
  using Sink = std::function<Status(std::string_view bytes)>;

  // `is_dense`: the input is compressed already, except for runs of zeros.
  explicit ZstdWriter(Sink sink, bool is_dense = false);
  ~ZstdWriter();
  ZstdWriter(const ZstdWriter&) = delete;
  ZstdWriter& operator=(const ZstdWriter&) = delete;

  Status Write(std::string_view bytes);
  // Ends the stream.
  Status Finish();

 private:
  Status Compress(std::string_view bytes, bool end);

  const Sink sink_;
  ZSTD_CCtx_s* const context_;
  std::string out_;
};

class ZstdReader {
 public:
  using Sink = ZstdWriter::Sink;

  explicit ZstdReader(Sink sink);
  ~ZstdReader();
  ZstdReader(const ZstdReader&) = delete;
  ZstdReader& operator=(const ZstdReader&) = delete;

  // DataLoss if the input is not valid zstd.
  Status Write(std::string_view bytes);
  // Whether the end of the zstd stream was reached.
  bool whole() const { return whole_; }

 private:
  const Sink sink_;
  ZSTD_DCtx_s* const context_;
  std::string out_;
  bool whole_ = false;
};

}  // namespace strata::rpc::peer
