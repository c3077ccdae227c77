#include "node/repair/kept_losses.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "engine/history/keep_requests.h"
#include "node/repair/rewind.h"

namespace strata::node::repair {
namespace {

keep::Floor TimeOf(const keep::JournalEntry& entry) {
  const bool known = engine::Stamp{.micros = entry.micros}.known();
  return {entry.id.main, known ? entry.micros : keep::kUnknownTime};
}

// Adds a loss of versions of `key` whose changes the journal still lists. The
// journal is then complete, so it still proves when other keys did not change.
void AddListedLoss(std::string_view key, Revision from,
                   const keep::Floor& until, std::vector<keep::Loss>* losses) {
  keep::AddLoss({.keys = keep::LostKeys(key),
                 .from = from,
                 .unlisted = {keep::kNever},
                 .until = until},
                losses);
}

class LostVersionFinder {
 public:
  LostVersionFinder(KeptView* kept, std::vector<keep::Loss>* losses,
                    Findings* findings)
      : kept_(*kept),
        versions_(kept->NewVersionReader()),
        marks_(kept->NewCursor()),
        losses_(losses),
        findings_(*findings) {}

  // REQUIRES: each key's journal entries are passed in revision order
  Status Check(const keep::JournalEntry& entry) {
    if (entry.id.main <= FloorOf(entry.key)) return Status::Ok();
    ASSIGN_OR_RETURN(const StoredChange change, Find(entry));
    if (const auto lost = open_.find(entry.key); lost != open_.end()) {
      AddLoss(entry.key, lost->second, TimeOf(entry));
      open_.erase(lost);
    } else {
      RETURN_IF_ERROR(CheckUnlistedPut(entry, change));
    }
    if (const auto first = undecided_.find(entry.key);
        first != undecided_.end() && change.created) {
      if (*change.created < first->second.revision)
        LoseUnlistedPut(entry.key, *change.created, first->second);
      undecided_.erase(first);
    }
    if (change.is_lost_put) {
      Report(entry.key, entry.id.main);
      open_.emplace(entry.key, entry.id.main);
    }
    return Status::Ok();
  }

  // Adds the losses that no later entry has ended, and returns whether any
  // version is lost.
  bool Finish() {
    for (const auto& [key, put] : open_)
      AddLoss(key, put, {kept_.progress().saved});
    for (const auto& [key, first] : undecided_)
      AddLoss(key, FloorOf(key), first);
    return found_;
  }

 private:
  // What the store still has of one change.
  struct StoredChange {
    bool is_lost_put = false;
    // When the key was created. That is the change's own revision if it has
    // created the key, and unknown if the put's record is lost.
    std::optional<Revision> created = std::nullopt;
  };

  // Returns the revision up to which the key's history is discarded on purpose.
  // That includes what an unfinished purge is still removing.
  Revision FloorOf(std::string_view key) const {
    Revision floor = kept_.FloorOf(key);
    for (const keep::Sweep& sweep : kept_.plan().sweeps) {
      if (sweep.kind == keep::Sweep::Kind::kPurge && sweep.keys.Contains(key))
        floor = std::max(floor, sweep.until);
    }
    return floor;
  }

  StatusOr<StoredChange> Find(const keep::JournalEntry& entry) {
    const engine::ChangeId id = entry.id;
    ASSIGN_OR_RETURN(const auto* const version, versions_.Find(entry.key, id));
    if (version != nullptr && (version->begin == id || version->end == id))
      return StoredChange{.created = version->kv.create_revision};
    // An entry with a creation revision is a delete. A journal that Strata 1.2
    // wrote does not mark its deletes, so this test cannot find those.
    if (entry.created > Revision() && entry.created != keep::kNever)
      return StoredChange{.created = entry.created};
    ASSIGN_OR_RETURN(
        const auto row,
        kept_.view().Get(engine::Table::kKey,
                         engine::RevisionKey(id, /*tombstone=*/false).view()));
    if (!row) return StoredChange{.is_lost_put = true};
    ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(*row));
    // A row with kLostValue is not reported here, because the class Losses
    // reports it after the replay.
    if (kv.value == kLostValue) return StoredChange();
    return StoredChange{.created = kv.create_revision};
  }

  // Checks whether the version before `entry` is lost although the journal does
  // not list its put. That happens to the version that a key had at its floor
  // (the oldest readable revision), because the journal begins after the floor.
  // Only the change that ended such a version shows that it existed.
  Status CheckUnlistedPut(const keep::JournalEntry& entry,
                          const StoredChange& change) {
    const Revision at = entry.id.main;
    const Revision floor = FloorOf(entry.key);
    // No earlier version is missing if this change created the key. If that is
    // unknown, a floor of 1 proves it too, because the journal then lists every
    // put.
    if (change.created ? *change.created == at : floor <= Revision(1))
      return Status::Ok();
    bool is_stored = false;
    RETURN_IF_ERROR(versions_.ForEach(entry.key, engine::ChangeBefore(entry.id),
                                      [&](const keep::Version& previous) {
                                        is_stored = previous.end == entry.id ||
                                                    (!change.created &&
                                                     previous.end.main > floor);
                                        return false;
                                      }));
    if (is_stored || kept_.HasLoss(entry.key, at - 1)) return Status::Ok();
    ASSIGN_OR_RETURN(const keep::Floor mark,
                     keep::ReadMark(&marks_, entry.key));
    if (at <= mark.revision) return Status::Ok();  // it was purged
    undecided_.emplace(entry.key, TimeOf(entry));
    return Status::Ok();
  }

  // Reports a lost version whose put is older than the journal. The put's
  // revision is unknown, so the report has the earliest revision at which the
  // version could be read.
  void LoseUnlistedPut(std::string_view key, Revision created,
                       const keep::Floor& until) {
    const Revision from = std::max(FloorOf(key), created);
    Report(key, from);
    AddLoss(key, from, until);
  }

  void Report(std::string_view key, Revision put) {
    found_ = true;
    findings_.LoseVersion(key, put);
  }

  void AddLoss(std::string_view key, Revision from, const keep::Floor& until) {
    found_ = true;
    if (until.revision <= kept_.progress().gap.revision) return;
    AddListedLoss(key, from, until, losses_);
  }

  KeptView& kept_;
  keep::VersionReader versions_;
  keep::RowCursor marks_;
  std::vector<keep::Loss>* const losses_;
  Findings& findings_;
  // The keys whose latest journal entry so far is a put with a lost value, and
  // the revision of that put. The key's next entry ends the loss.
  std::map<std::string, Revision, std::less<>> open_;
  // The keys that may have lost the version before their first put in the
  // journal, with the revision and time of that put. The next change that
  // records when the key was created shows whether such a version existed.
  std::map<std::string, keep::Floor, std::less<>> undecided_;
  bool found_ = false;
};

}  // namespace

StatusOr<bool> FindLostVersions(KeptView* kept, const KeyFilter& is_damaged,
                                std::vector<keep::Loss>* losses,
                                Attempt* attempt) {
  LostVersionFinder finder(kept, losses, &attempt->findings);
  keep::JournalReader journal = kept->NewJournalReader();
  for (engine::ChangeId from;;) {
    RETURN_IF_ERROR(
        ShowProgress(attempt->options,
                     {"checking", static_cast<uint64_t>(from.main.value()),
                      static_cast<uint64_t>(kept->progress().saved.value())}));
    ASSIGN_OR_RETURN(const auto entries, journal.From(from));
    if (entries.empty()) return finder.Finish();
    for (const keep::JournalEntry& entry : entries) {
      if (entry.key != engine::kPurgeKey && is_damaged(entry.key))
        RETURN_IF_ERROR(finder.Check(entry));
    }
    from = {entries.back().id.main, entries.back().id.sub + 1};
  }
}

StatusOr<bool> ReplaceLostMarks(KeptView* kept, const KeyFilter& may_lack_mark,
                                std::vector<keep::Loss>* losses) {
  keep::JournalReader journal = kept->NewJournalReader();
  keep::VersionReader versions = kept->NewVersionReader();
  keep::RowCursor marks = kept->NewCursor();
  std::set<std::string, std::less<>> seen;
  bool found = false;
  const auto check = [&](const keep::JournalEntry& entry) -> Status {
    const Revision floor = kept->FloorOf(entry.key);
    if (entry.id.main <= floor || entry.key == engine::kPurgeKey ||
        !may_lack_mark(entry.key) || !seen.emplace(entry.key).second) {
      return Status::Ok();
    }
    ASSIGN_OR_RETURN(const keep::Floor mark, keep::ReadMark(&marks, entry.key));
    ASSIGN_OR_RETURN(const auto* const before,
                     versions.Find(entry.key, engine::ChangeBefore(entry.id)));
    if (mark.revision != Revision() || before != nullptr) return Status::Ok();
    AddListedLoss(entry.key, floor, TimeOf(entry), losses);
    found = true;
    return Status::Ok();
  };
  for (engine::ChangeId from;;) {
    ASSIGN_OR_RETURN(const auto entries, journal.From(from));
    if (entries.empty()) return found;
    for (const keep::JournalEntry& entry : entries)
      RETURN_IF_ERROR(check(entry));
    from = {entries.back().id.main, entries.back().id.sub + 1};
  }
}

void AddLossOfAllKeys(const keep::Loss& added,
                      std::vector<keep::Loss>* losses) {
  const auto add_for = [&](KeyBounds keys) {
    keep::Loss part = added;
    part.keys = std::move(keys);
    if (!part.keys.empty()) keep::AddLoss(part, losses);
  };
  KeyBounds rest;
  for (const keep::Loss& older : std::exchange(*losses, {})) {
    add_for({rest.begin, older.keys.begin});
    keep::AddLoss(older, losses);
    add_for(older.keys);
    rest.RemoveFront(older.keys);
  }
  add_for(rest);
}

}  // namespace strata::node::repair
