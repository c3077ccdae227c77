#include "node/replication/shared/envelope.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"

namespace strata::node {
namespace {

constexpr char kEnvelopeVersion = 1;
constexpr size_t kChecksumBytes = 4;
constexpr size_t kFixedBytes = kChecksumBytes + 3 + sizeof(uint64_t);

}  // namespace

std::string EncodeEnvelope(const Envelope& header, std::string_view payload) {
  std::string bytes(kChecksumBytes, '\0');
  bytes.reserve(2 * kFixedBytes + payload.size());
  bytes += kEnvelopeVersion;
  bytes += static_cast<char>(header.kind);
  bytes += static_cast<char>(header.continues);
  AppendLittle64(&bytes, header.writer);
  AppendVarint64(&bytes, header.sequence);
  AppendVarint64(&bytes, static_cast<uint64_t>(header.lease.value()));
  AppendVarint64(&bytes, header.basis.value());
  bytes += header.announcement;
  bytes += payload;
  StoreLittle32(bytes.data(),
                crc32c::Value(std::string_view(bytes).substr(kChecksumBytes)));
  return bytes;
}

StatusOr<Envelope> DecodeEnvelope(const Replication::Entry& entry,
                                  LogIndex expected,
                                  std::string_view* payload) {
  if (entry.index != expected.value()) {
    return DataLossError(Format("the plug-in returned entry {} in place of {}",
                                entry.index, SharedEntryName(expected)));
  }
  std::string_view bytes = entry.bytes;
  if (bytes.size() < kFixedBytes ||
      LoadLittle32(bytes.data()) !=
          crc32c::Value(bytes.substr(kChecksumBytes))) {
    return DataLossError(
        Format("{} is damaged, or was not written by Strata: checksum mismatch",
               SharedEntryName(expected)));
  }
  const char* const fixed = bytes.data() + kChecksumBytes;
  Envelope header = {.kind = static_cast<Envelope::Kind>(fixed[1]),
                     .continues = fixed[2] == 1,
                     .writer = LoadLittle64(fixed + 3)};
  bytes.remove_prefix(kFixedBytes);
  uint64_t lease = 0;
  uint64_t basis = 0;
  if (fixed[0] != kEnvelopeVersion || header.kind < Envelope::Kind::kBegin ||
      header.kind > Envelope::Kind::kSnapshotStored ||
      !ConsumeVarint64(&bytes, &header.sequence) ||
      !ConsumeVarint64(&bytes, &lease) || !ConsumeVarint64(&bytes, &basis)) {
    return UnimplementedError(Format("{} has an unknown format; upgrade Strata",
                                     SharedEntryName(expected)));
  }
  header.lease = LeaseId(static_cast<int64_t>(lease));
  header.basis = LogIndex(basis);
  if (header.kind == Envelope::Kind::kProbe) header.announcement = bytes;
  *payload = bytes;
  return header;
}

std::string SharedEntryName(LogIndex index) {
  return Format("entry {} of the replication log", index);
}

}  // namespace strata::node
