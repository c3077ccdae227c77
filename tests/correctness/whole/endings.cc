#include "tests/correctness/whole/endings.h"

#include <algorithm>
#include <map>
#include <sstream>
#include <utility>

#include "cmd/utl/utl.h"
#include "strata/restore.h"
#include "tests/correctness/whole/reader.h"

namespace strata::whole {
namespace {

// Returns whether `got` is what an import should make of `version`. An import
// renumbers the revisions, and turns leases into deadlines.
bool IsImportOf(const WatchedChange& got, const Version& version,
                const Commit& commit) {
  constexpr Duration kLeastTtl = std::chrono::milliseconds(1);
  // An update can keep a deadline that has just passed. An import puts with a
  // TTL, which is at least a millisecond.
  const bool was_due = version.deadline && commit.time && got.deadline &&
                       *version.deadline <= *commit.time &&
                       *got.deadline <= *commit.time + kLeastTtl;
  return got.is_delete == version.deleted && got.kv->value == version.value &&
         got.time == commit.time &&
         got.by == (commit.by.empty() ? commit.user : commit.by) &&
         (version.deleted || version.lease != LeaseId() || was_due ||
          got.deadline == version.deadline);
}

// Checks that the imported store has, in order, each version of the key that
// the original store had to keep. Adds the new revision of each to
// `renumbered`.
void CheckImportedKey(CopySite* copy, const std::string& name,
                      std::map<Revision, Revision>* renumbered) {
  const Scene scene = copy->scene();
  const Truth::Key& key = scene.truth->keys().at(name);
  auto history =
      *scene.Must("a history", [&](Db* db) { return db->History(name); });
  std::ranges::reverse(history);
  auto next = history.begin();
  for (const Version& version : key.versions) {
    const Commit& commit = scene.truth->commits().at(version.revision);
    if (next != history.end() && !version.purged &&
        IsImportOf(*next, version, commit)) {
      (*renumbered)[version.revision] = (next++)->kv->mod_revision;
    } else if (version.revision > key.floor || &version == key.At(key.floor)) {
      scene.run->Fail("the import lacks ", version, "; its next change is ",
                      next == history.end() ? "none" : Text(VersionOf(*next)));
    }
  }
  // The imported store may have deleted the key since, if it had a lease or a
  // deadline.
  if (next != history.end() && next->is_delete &&
      key.At(scene.truth->revision()) != nullptr &&
      key.versions.back().temporary()) {
    ++next;
  }
  if (next != history.end()) {
    scene.run->Fail("the import has invented ", VersionOf(*next));
  }
}

void CheckImportedState(CopySite* copy, const std::string& folder,
                        Revision original, Revision imported) {
  const Scene scene = copy->scene();
  scene.run->Trace("iterate ", folder, " at ", imported, ", once ", original);
  Iterator it =
      copy->db()->NewIterator({.prefix = folder, .revision = imported});
  std::map<std::string, std::string> got, right;
  for (const KeyValue& kv : it) got.emplace(kv.key, kv.value);
  if (!it.status().ok()) {
    // If more than 64 key ranges have an unknown history, an import merges
    // neighboring ones. Any key's lost history may then explain the refusal.
    const Selection cause = {.key =
                                 scene.truth->keys().size() > 64 ? "" : folder};
    return Reader(scene).CheckRefusal(it.status(), cause, original);
  }
  for (const auto& [name, key] : scene.truth->keys()) {
    const Version* const version = key.At(original);
    if (version == nullptr || !name.starts_with(folder)) continue;
    right.emplace(name, version->purged ? "(purged)" : version->value);
  }
  if (got != right) scene.run->Fail("the import has another state there");
}

}  // namespace

Topic DrawEnding(Run* run) {
  return run->AnyOf(
      {Topic::kRepair, Topic::kRepair, Topic::kRestore, Topic::kImport});
}

std::string RunUtl(Run* run, Env* env,
                   const std::vector<std::string>& arguments,
                   const std::string& input) {
  std::istringstream in(input);
  std::ostringstream out;
  std::ostringstream err;
  const utl::Context context = {
      .env = env, .out = &out, .err = &err, .in = &in};
  if (utl::Run(arguments, context) != 0) {
    run->Fail("stratautl ", arguments[0], " ", arguments[1],
              " fails: ", err.str(), out.str().substr(0, 500));
  }
  return out.str();
}

CopySite::CopySite(Run* run, const Truth& truth, Env* env,
                   std::string directory)
    : run_(run), truth_(truth), env_(env), directory_(std::move(directory)) {
  truth_.Age(run_->Now());
  truth_.SetRetention({});
  auto opened = Db::Open(directory_, {.btree = {.initial_mmap_bytes = 0},
                                      .env = env_,
                                      .create_if_missing = false});
  if (!opened.ok()) run_->Fail("the copy does not open: ", opened.status());
  db_ = *std::move(opened);
}

void CopySite::CheckAll(std::optional<Revision> last) {
  if (!last) Follow(scene());
  Reader(scene(), last).ReadAll();
  if (!last) Follow(scene());
  const Revision newest = last ? db_->revision() : truth_.revision();
  run_->Trace("compact the copy at ", newest);
  truth_.Compact(newest);
  const Status compacted = db_->Compact(newest);
  const Status shrunk = db_->Shrink().status();
  if (!shrunk.ok() ||
      (!compacted.ok() && compacted.reason() != Reason::kCompacted)) {
    run_->Fail("the copy cannot be compacted: ", compacted, ", ", shrunk);
  }
  Reader(scene(), last).ReadAll();
  CheckFile();
}

void CopySite::CheckFile() {
  if (const Status closed = db_->Close(); !closed.ok()) {
    run_->Fail("the copy does not close: ", closed);
  }
  RunUtl(run_, env_, {"db", "check", "--data-dir", directory_});
}

void EndWithRestore(Run* run, const Truth& truth, Env* env,
                    const std::string& source, const std::string& directory) {
  run->reach().NoteEnding(Topic::kRestore);
  const bool keeps_revision = !run->random().OneIn(3);
  run->Trace("restore ", source, keeps_revision ? "" : " and skip revisions");
  const StatusOr<Revision> restored = RestoreBackup(
      source, directory,
      {.keep_revision = keeps_revision,
       .env = env,
       .compression = run->AnyOf({Compression::kNone, Compression::kZstd})});
  if (!restored.ok()) run->Fail("the restore fails: ", restored.status());
  if (*restored < truth.revision()) {
    run->Fail("the restore ends at revision ", *restored);
  }
  CopySite copy(run, truth, env, directory);
  if (keeps_revision) return copy.CheckAll(std::nullopt);
  // The restore has skipped far ahead in revisions, which compacts only for
  // etcd's calls. The model takes the jump for one empty revision.
  copy.truth().Add({.revision = truth.revision() + 1}, run->Now());
  copy.truth().CompactForEtcd(truth.revision() + 1);
  CheckPresent(copy.scene(), {});
  copy.CheckAll(truth.revision());
}

void EndWithImport(Run* run, const Truth& truth, Env* env,
                   const std::string& source, const std::string& directory) {
  constexpr int kStatesCompared = 20;
  run->reach().NoteEnding(Topic::kImport);
  run->Trace("export and import ", source);
  const std::string lines =
      RunUtl(run, env, {"db", "export", "--history", source});
  RunUtl(run, env, {"db", "import", "-", "--history", "--data-dir", directory},
         lines);
  CopySite copy(run, truth, env, directory);
  std::map<Revision, Revision> renumbered;
  for (const auto& [name, key] : truth.keys()) {
    if (!name.empty() && !IsLockKey(name)) {
      CheckImportedKey(&copy, name, &renumbered);
    }
  }
  for (int i = 0; i < kStatesCompared && !renumbered.empty(); ++i) {
    const auto at =
        static_cast<int64_t>(run->random().Below(renumbered.size()));
    const auto [original, imported] = *std::next(renumbered.begin(), at);
    CheckImportedState(&copy, run->AnyOf({"a/", "a/b/", "c/", "d/k", "e/"}),
                       original, imported);
  }
  copy.CheckFile();
}

}  // namespace strata::whole
