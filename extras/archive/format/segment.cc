#include "extras/archive/format/segment.h"

#include <algorithm>
#include <optional>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/wire.h"
#include "extras/archive/format/filler.h"

namespace strata::archive {
namespace {

// The fields of a segment.
constexpr uint32_t kPreviousField = 1;
constexpr uint32_t kFingerprintField = 2;
constexpr uint32_t kEntriesField = 3;
constexpr uint32_t kHashesField = 4;
constexpr uint32_t kEpochField = 5;
constexpr uint32_t kUncertaintiesField = 6;
// Stored segments may have a field 7, so the next new field is 8.

// Takes the entry at `index` off the front. `time` is that of the one before.
bool ConsumeEntry(std::string_view* in, LogIndex index, int64_t time,
                  ArchivedEntry* out) {
  uint64_t term = 0, type = 0, revision = 0, later = 0, size = 0;
  if (!ConsumeVarint64(in, &term) || !ConsumeVarint64(in, &type) ||
      !ConsumeVarint64(in, &revision) || !ConsumeVarint64(in, &later) ||
      !ConsumeVarint64(in, &size) || size > in->size() ||
      type > static_cast<uint64_t>(raft::EntryType::kConfChangeV2) ||
      revision > INT64_MAX || later > static_cast<uint64_t>(INT64_MAX - time)) {
    return false;
  }
  out->entry.term = Term(term);
  out->entry.index = index;
  out->entry.type = static_cast<raft::EntryType>(type);
  out->entry.data = in->substr(0, size);
  out->revision = Revision(static_cast<int64_t>(revision));
  out->time = time + static_cast<int64_t>(later);
  in->remove_prefix(size);
  return true;
}

bool DecodeEntries(const SegmentName& name, std::string_view in,
                   std::vector<ArchivedEntry>* entries) {
  constexpr uint64_t kLeastEntryBytes = 5;
  const uint64_t count = name.last.index - name.first + 1;
  if (count == 0 || count > in.size() / kLeastEntryBytes) return false;
  entries->resize(count);
  int64_t time = 0;
  for (uint64_t i = 0; i < count; ++i) {
    if (!ConsumeEntry(&in, name.first + i, time, &(*entries)[i])) return false;
    time = (*entries)[i].time;
  }
  return in.empty() && entries->back().position() == name.last &&
         EntryChecksum(entries->back().entry) == name.checksum;
}

bool DecodeUncertainties(std::string_view in,
                         std::vector<ArchivedEntry>* entries) {
  while (!in.empty()) {
    uint64_t offset = 0, nanos = 0;
    if (!ConsumeVarint64(&in, &offset) || !ConsumeVarint64(&in, &nanos) ||
        offset >= entries->size() || nanos > INT64_MAX) {
      return false;
    }
    (*entries)[offset].uncertainty = static_cast<int64_t>(nanos);
  }
  return true;
}

bool DecodeHashes(std::string_view in, std::vector<HashCheckpoint>* hashes) {
  while (!in.empty()) {
    uint64_t revision = 0, compact_revision = 0, hash = 0;
    if (!ConsumeVarint64(&in, &revision) ||
        !ConsumeVarint64(&in, &compact_revision) ||
        !ConsumeVarint64(&in, &hash)) {
      return false;
    }
    hashes->push_back({Revision(static_cast<int64_t>(revision)),
                       Revision(static_cast<int64_t>(compact_revision)),
                       static_cast<uint32_t>(hash)});
  }
  return true;
}

}  // namespace

uint32_t EntryChecksum(LogIndex index, Term term, raft::EntryType type,
                       std::string_view data) {
  char header[24];
  StoreLittle64(header, index.value());
  StoreLittle64(header + 8, term.value());
  StoreLittle64(header + 16, static_cast<uint64_t>(type));
  const uint32_t crc =
      crc32c::Extend(crc32c::Value({header, sizeof header}), data);
  return crc == 0 ? 1 : crc;
}

uint32_t EntryChecksum(const raft::Entry& entry) {
  return EntryChecksum(entry.index, entry.term, entry.type, entry.data);
}

EntryChecksums::EntryChecksums(LogIndex index, Term term, raft::EntryType type,
                               std::string_view data)
    : given_(EntryChecksum(index, term, type, data)), other_form_(given_) {
  if (std::optional<Filler> filler = Filler::Decode(data)) {
    filler->form = filler->form == FillerForm::kLong ? FillerForm::kShort
                                                     : FillerForm::kLong;
    other_form_ = EntryChecksum(index, term, type, filler->Encode());
  }
}

void SegmentBuilder::Add(LogIndex index, Term term, raft::EntryType type,
                         std::string_view data, Revision revision, int64_t time,
                         int64_t uncertainty) {
  CHECK(empty() || index == last_.index + 1);
  const int64_t earliest = time > uncertainty ? time - uncertainty : 0;
  time = std::max(time, last_.time);
  if (time - earliest > kTimeTolerance) {
    AppendVarint64(&uncertainties_, count_);
    AppendVarint64(&uncertainties_, static_cast<uint64_t>(time - earliest));
  }
  AppendVarint64(&entries_, term.value());
  AppendVarint64(&entries_, static_cast<uint64_t>(type));
  AppendVarint64(&entries_, static_cast<uint64_t>(revision.value()));
  AppendVarint64(&entries_,
                 static_cast<uint64_t>(empty() ? time : time - last_.time));
  AppendVarint64(&entries_, data.size());
  entries_ += data;
  ++count_;
  last_ = {index, revision, time};
  term_ = term;
  type_ = type;
  data_bytes_ = data.size();
}

SegmentName SegmentBuilder::Name(TimelineId timeline) const {
  CHECK(!empty());
  const std::string_view data =
      std::string_view(entries_).substr(entries_.size() - data_bytes_);
  return {.timeline = timeline,
          .first = last_.index - (count_ - 1),
          .last = last_,
          .checksum = EntryChecksum(last_.index, term_, type_, data)};
}

std::string SegmentBuilder::Encode() const {
  std::string hashes;
  for (const HashCheckpoint& hash : hashes_) {
    AppendVarint64(&hashes, static_cast<uint64_t>(hash.revision.value()));
    AppendVarint64(&hashes,
                   static_cast<uint64_t>(hash.compact_revision.value()));
    AppendVarint64(&hashes, hash.hash);
  }
  std::string content;
  wire::AppendUint(&content, kPreviousField, previous_);
  wire::AppendUint(&content, kFingerprintField, fingerprint_.checksum);
  wire::AppendUint(&content, kEpochField, fingerprint_.epoch);
  wire::AppendBytes(&content, kUncertaintiesField, uncertainties_);
  wire::AppendBytes(&content, kHashesField, hashes);
  wire::AppendBytes(&content, kEntriesField, entries_);
  return content;
}

StatusOr<Segment> DecodeSegment(const SegmentName& name,
                                std::string_view content) {
  Segment segment;
  std::string_view entries;
  std::string_view hashes;
  std::string_view uncertainties;
  wire::Reader reader(content);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == kPreviousField) {
      segment.previous = static_cast<uint32_t>(field.varint);
    }
    if (field.number == kFingerprintField) {
      segment.fingerprint.checksum = field.varint;
    }
    if (field.number == kEpochField) segment.fingerprint.epoch = field.varint;
    if (field.number == kUncertaintiesField) uncertainties = field.bytes;
    if (field.number == kEntriesField) entries = field.bytes;
    if (field.number == kHashesField) hashes = field.bytes;
  }
  if (!reader.ok() || !DecodeEntries(name, entries, &segment.entries) ||
      !DecodeUncertainties(uncertainties, &segment.entries) ||
      !DecodeHashes(hashes, &segment.hashes)) {
    return DataLossError("is damaged: it is not the segment that it names");
  }
  return segment;
}

}  // namespace strata::archive
