#include "rpc/http/gzip.h"

#include <zlib.h>

#include <algorithm>

#include "base/check.h"
#include "base/format.h"
#include "base/host/allocation.h"

namespace strata::rpc {
namespace {

constexpr int kGzipFormat = 16;  // added to the bits of the window
constexpr int kMinWindowBits = 9;
constexpr int kMaxWindowBits = 15;
constexpr std::string_view kMagic = "\x1f\x8b";
constexpr size_t kTailBytes = 8;  // checksum, size
constexpr size_t kFirstBytes = 4 << 10;

Bytef* BytesOf(std::string_view text) {
  return reinterpret_cast<Bytef*>(const_cast<char*>(text.data()));
}

// Fits the window to the input: a new window is cleared first, which would be
// most of the work for a small response.
int WindowBitsFor(size_t size) {
  int bits = kMinWindowBits;
  while (bits < kMaxWindowBits && size > (size_t{1} << bits)) ++bits;
  return bits;
}

// Owns an inflate stream.
class Inflater {
 public:
  Inflater() {
    CheckAllocation(inflateInit2(&stream_, kGzipFormat + kMaxWindowBits) ==
                    Z_OK);
  }
  ~Inflater() { inflateEnd(&stream_); }

  Inflater(const Inflater&) = delete;
  Inflater& operator=(const Inflater&) = delete;

  z_stream* operator->() { return &stream_; }
  z_stream* get() { return &stream_; }

 private:
  z_stream stream_ = {};
};

Status ErrorOf(int result, const z_stream& stream) {
  if (result == Z_BUF_ERROR) return InvalidArgumentError("unexpected EOF");
  const std::string_view why = stream.msg == nullptr ? "" : stream.msg;
  if (why.contains("header")) {
    return InvalidArgumentError("gzip: invalid header");
  }
  if (why.contains("check")) {
    return InvalidArgumentError("gzip: invalid checksum");
  }
  return InvalidArgumentError(
      Format("flate: corrupt input before offset {}", stream.total_in));
}

}  // namespace

std::string GzipCompress(std::string_view bytes) {
  z_stream stream = {};
  const int window = WindowBitsFor(bytes.size());
  // A smaller window needs less of the other tables, too.
  CheckAllocation(deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED,
                               kGzipFormat + window,
                               /*memLevel=*/std::max(1, window - 7),
                               Z_DEFAULT_STRATEGY) == Z_OK);
  std::string out(deflateBound(&stream, bytes.size()), '\0');
  stream.next_in = BytesOf(bytes);
  stream.avail_in = static_cast<uInt>(bytes.size());
  stream.next_out = BytesOf(out);
  stream.avail_out = static_cast<uInt>(out.size());
  CHECK(deflate(&stream, Z_FINISH) == Z_STREAM_END);
  out.resize(stream.total_out);
  deflateEnd(&stream);
  return out;
}

StatusOr<std::string> GzipDecompress(std::string_view bytes,
                                     uint64_t max_bytes) {
  const uint64_t most = max_bytes + 1;
  std::string out;
  Inflater inflater;
  inflater->next_in = BytesOf(bytes);
  inflater->avail_in = static_cast<uInt>(bytes.size());
  size_t size = 0;
  while (size < most) {
    if (size == out.size()) {
      out.resize(std::min<uint64_t>(most, std::max(kFirstBytes, 2 * size)));
    }
    inflater->next_out = BytesOf(out) + size;
    inflater->avail_out = static_cast<uInt>(out.size() - size);
    const int result = inflate(inflater.get(), Z_NO_FLUSH);
    size = out.size() - inflater->avail_out;
    if (result == Z_STREAM_END) {
      if (inflater->avail_in == 0) break;
      inflateReset(inflater.get());  // another one follows
    } else if (result != Z_OK) {
      return ErrorOf(result, *inflater.get());
    }
  }
  out.resize(size);
  return out;
}

uint32_t GzipClaimedSize(std::string_view bytes) {
  if (!bytes.starts_with(kMagic) || bytes.size() < kTailBytes) return 0;
  uint32_t size = 0;
  for (size_t i = 1; i <= sizeof(size); ++i) {
    size = size << 8 | static_cast<uint8_t>(bytes[bytes.size() - i]);
  }
  return size;
}

}  // namespace strata::rpc
