#include "extras/archive/format/envelope.h"

#include <openssl/evp.h>
#include <zstd.h>
#include <zstd_errors.h>

#include <cstddef>
#include <memory>
#include <span>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "base/host/allocation.h"
#include "extras/archive/store/object_store.h"

namespace strata::archive {
namespace {

constexpr std::string_view kMagic = "STRATARC";
constexpr char kFormatVersion = 1;
constexpr char kNoCipher = 0;
constexpr char kAes256Gcm = 1;
// Offsets in the header.
constexpr size_t kVersionAt = 8;
constexpr size_t kCipherAt = 9;
constexpr size_t kNameSizeAt = 10;
constexpr size_t kNameAt = 12;

constexpr size_t kKeyIdBytes = 8;
constexpr size_t kTagBytes = 16;
constexpr size_t kCrcBytes = 4;
constexpr int kZstdLevel = 1;

static_assert(ZSTD_COMPRESSBOUND(kMaxContentBytes) + 4096 < kMaxObjectBytes);

unsigned char* Unsigned(char* bytes) {
  return reinterpret_cast<unsigned char*>(bytes);
}

// Encrypts or decrypts in place. `object` is a header that ends in the nonce,
// the body and the tag. False if the tag does not match.
bool RunGcm(bool encrypt, const Key& key, size_t header_bytes,
            std::span<char> object) {
  const std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> owner(
      EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  EVP_CIPHER_CTX* const gcm = owner.get();
  CheckAllocation(gcm != nullptr);
  unsigned char* const header = Unsigned(object.data());
  unsigned char* const body = header + header_bytes;
  unsigned char* const tag = header + object.size() - kTagBytes;
  const auto* secret =
      reinterpret_cast<const unsigned char*>(key.secret.data());
  int size = 0;
  CheckAllocation(EVP_CipherInit_ex(gcm, EVP_aes_256_gcm(), nullptr, secret,
                                    body - sizeof(Nonce),
                                    encrypt ? 1 : 0) == 1);
  CHECK_EQ(EVP_CipherUpdate(gcm, nullptr, &size, header,
                            static_cast<int>(header_bytes)),
           1);
  CHECK_EQ(
      EVP_CipherUpdate(gcm, body, &size, body, static_cast<int>(tag - body)),
      1);
  if (!encrypt) {
    CHECK_EQ(EVP_CIPHER_CTX_ctrl(gcm, EVP_CTRL_GCM_SET_TAG, kTagBytes, tag), 1);
  }
  if (EVP_CipherFinal_ex(gcm, tag, &size) != 1) return false;
  return !encrypt ||
         EVP_CIPHER_CTX_ctrl(gcm, EVP_CTRL_GCM_GET_TAG, kTagBytes, tag) == 1;
}

Status MissingKey(uint64_t id, const Keys& keys) {
  const std::string what =
      Format("is encrypted with the key of id {}", HexId(id));
  if (keys.all().empty()) {
    return FailedPreconditionError(
               Format("{}; pass that key with --archive-key-file", what))
        .WithReason(Reason::kArchiveKeyMissing);
  }
  std::string ids;
  for (const Key& key : keys.all()) ids += " " + HexId(key.id);
  return FailedPreconditionError(Format("{}, which is not in the key file {} "
                                        "(it has{}); add that key to the file",
                                        what, keys.path(), ids))
      .WithReason(Reason::kArchiveKeyMissing);
}

// Checks what needs no key. Returns the offset after the name.
StatusOr<size_t> CheckHeader(std::string_view name, std::string_view object) {
  if (!object.starts_with(kMagic.substr(0, object.size()))) {
    return DataLossError(
        "is foreign or damaged: it does not begin like an archive's object");
  }
  const size_t end = object.size() - kCrcBytes;
  if (object.size() < kNameAt + kCrcBytes ||
      crc32c::Value(object.substr(0, end)) !=
          LoadLittle32(object.data() + end)) {
    return DataLossError(Format(
        "is damaged or truncated: the checksum of its {} bytes does not match",
        object.size()));
  }
  if (object[kVersionAt] != kFormatVersion ||
      (object[kCipherAt] != kNoCipher && object[kCipherAt] != kAes256Gcm)) {
    return FailedPreconditionError(
               Format("has a later format (version {}); use a newer release of "
                      "Strata",
                      static_cast<uint8_t>(object[kVersionAt])))
        .WithReason(Reason::kUnsupportedFormat);
  }
  const size_t name_bytes = LoadLittle16(object.data() + kNameSizeAt);
  const std::string_view written =
      object.substr(0, end).substr(kNameAt, name_bytes);
  if (written != name || written.size() != name_bytes) {
    return DataLossError(
        Format("is foreign: it was written as {}", Printable(written, 200)));
  }
  return kNameAt + name_bytes;
}

// Decrypts `object`, which has no checksum, and returns its zstd frame.
StatusOr<std::string_view> Decrypt(std::span<char> object, size_t after_name,
                                   const Keys& keys) {
  const size_t header = after_name + kKeyIdBytes + sizeof(Nonce);
  if (object.size() < header + kTagBytes) {
    return DataLossError("is damaged: it is too short to be encrypted");
  }
  const uint64_t id = LoadBig64(object.data() + after_name);
  const Key* const key = keys.Find(id);
  if (key == nullptr) return MissingKey(id, keys);
  if (!RunGcm(/*encrypt=*/false, *key, header, object)) {
    return DataLossError("was altered: it fails authentication with its key");
  }
  return std::string_view(object.data() + header,
                          object.size() - header - kTagBytes);
}

StatusOr<std::string> Decompress(std::string_view frame) {
  // The values for "unknown" and "error" are above the limit too.
  const uint64_t size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size <= kMaxContentBytes) {
    std::string content(size, '\0');
    const size_t result =
        ZSTD_decompress(content.data(), size, frame.data(), frame.size());
    if (result == size) return content;
    CheckAllocation(ZSTD_getErrorCode(result) != ZSTD_error_memory_allocation);
  }
  return DataLossError("is damaged: its content cannot be decompressed");
}

}  // namespace

std::string Seal(std::string_view name, std::string_view content,
                 const Key* key, const Nonce& nonce) {
  std::string object(kMagic);
  object.resize(kNameAt);
  object[kVersionAt] = kFormatVersion;
  object[kCipherAt] = key == nullptr ? kNoCipher : kAes256Gcm;
  StoreLittle16(&object[kNameSizeAt], static_cast<uint16_t>(name.size()));
  object += name;
  if (key != nullptr) {
    AppendBig64(&object, key->id);
    object.append(nonce.data(), nonce.size());
  }
  const size_t header = object.size();
  const size_t bound = ZSTD_compressBound(content.size());
  object.resize(header + bound + kTagBytes + kCrcBytes);
  const size_t frame = ZSTD_compress(&object[header], bound, content.data(),
                                     content.size(), kZstdLevel);
  CheckAllocation(ZSTD_isError(frame) == 0);
  const size_t end = header + frame + (key == nullptr ? 0 : kTagBytes);
  object.resize(end + kCrcBytes);
  if (key != nullptr) {
    CHECK(RunGcm(/*encrypt=*/true, *key, header, {object.data(), end}));
  }
  StoreLittle32(&object[end], crc32c::Value({object.data(), end}));
  return object;
}

StatusOr<std::string> Unseal(std::string_view name, std::string object,
                             const Keys& keys) {
  ASSIGN_OR_RETURN(const size_t after_name, CheckHeader(name, object));
  object.resize(object.size() - kCrcBytes);
  if (object[kCipherAt] == kAes256Gcm) {
    ASSIGN_OR_RETURN(const std::string_view frame,
                     Decrypt(object, after_name, keys));
    return Decompress(frame);
  }
  // Otherwise anyone who can write to the archive could forge objects.
  if (!keys.reads_plain()) {
    return FailedPreconditionError(
               Format("is not encrypted; if it was written before encryption "
                      "was turned on, add the line \"unencrypted\" at the end "
                      "of the key file {}",
                      keys.path()))
        .WithReason(Reason::kArchiveKeyMissing);
  }
  return Decompress(std::string_view(object).substr(after_name));
}

}  // namespace strata::archive
