#include "engine/store/index_notes.h"

#include "base/bytes.h"

namespace strata::engine {
namespace {

constexpr size_t kRecordBytes = 16;

// Reads numbers and texts one behind the other.
class NotesReader {
 public:
  explicit NotesReader(std::string_view bytes) : left_(bytes) {}

  uint64_t Number() {
    const std::string_view bytes = Text(sizeof(uint64_t));
    return bytes.empty() ? 0 : LoadBig64(bytes.data());
  }
  std::string_view Text(uint64_t size) {
    ok_ = ok_ && size <= left_.size();
    if (!ok_) return {};
    const std::string_view text = left_.substr(0, size);
    left_.remove_prefix(size);
    return text;
  }
  bool ok() const { return ok_; }

 private:
  std::string_view left_;
  bool ok_ = true;
};

std::string EncodeOrphans(const std::vector<RemovedChange>& orphans) {
  std::string notes;
  AppendBig64(&notes, orphans.size());
  for (const RemovedChange& orphan : orphans) {
    AppendBig64(&notes, static_cast<uint64_t>(orphan.main.value()));
    AppendBig64(&notes, orphan.sub);
  }
  return notes;
}

std::string EncodeLeaseKeys(LeaseId lease,
                            const std::vector<std::string>& keys) {
  std::string notes;
  AppendBig64(&notes, static_cast<uint64_t>(lease.value()));
  AppendBig64(&notes, keys.size());
  for (const std::string& key : keys) {
    AppendBig64(&notes, key.size());
    notes += key;
  }
  return notes;
}

}  // namespace

std::string IndexFileRecord::Encode() const {
  std::string bytes;
  AppendBig64(&bytes, id);
  AppendBig64(&bytes, static_cast<uint64_t>(revision.value()));
  return bytes;
}

std::optional<IndexFileRecord> IndexFileRecord::Decode(std::string_view bytes) {
  if (bytes.size() != kRecordBytes) return std::nullopt;
  return IndexFileRecord{
      .id = LoadBig64(bytes.data()),
      .revision = Revision(static_cast<int64_t>(LoadBig64(bytes.data() + 8)))};
}

std::string IndexFileRecord::FileName() const {
  return ToHex(Encode().substr(0, 8)) + ".index";
}

void AddNotes(const std::vector<RemovedChange>& orphans,
              const LeaseTable& leases, IndexFileWriter* to) {
  to->AddNotes(EncodeOrphans(orphans));
  for (const LeaseRecord& lease : leases.List()) {
    const std::vector<std::string> keys = leases.Keys(lease.id);
    if (!keys.empty()) to->AddNotes(EncodeLeaseKeys(lease.id, keys));
  }
  to->AddNotes(std::string(sizeof(uint64_t), '\0'));  // no lease has the id 0
}

StatusOr<IndexNotes> DecodeNotes(std::string_view notes) {
  IndexNotes found;
  NotesReader reader(notes);
  for (uint64_t left = reader.Number(); left > 0 && reader.ok(); --left) {
    const Revision main(static_cast<int64_t>(reader.Number()));
    const auto sub = static_cast<uint32_t>(reader.Number());
    found.orphans.push_back({main, sub, true});
  }
  while (reader.ok()) {
    const LeaseId lease(static_cast<int64_t>(reader.Number()));
    if (lease == LeaseId(0)) break;
    for (uint64_t left = reader.Number(); left > 0 && reader.ok(); --left) {
      found.leased.push_back({lease, reader.Text(reader.Number())});
    }
  }
  if (reader.ok()) return found;
  return DataLossError("the index file's metadata is truncated");
}

}  // namespace strata::engine
