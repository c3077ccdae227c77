// The code of docs/embedded.md: one function for each common task.
//
//   bazel run //docs/examples:tour -- /tmp/strata-tour
#include <strata/bulk_loader.h>
#include <strata/db.h>
#include <strata/keys.h>

#include <chrono>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace {

using strata::Status;

Status PutAndGet(strata::Db* db) {
  STRATA_ASSIGN_OR_RETURN(auto put, db->Put("pet/cat", "asleep"));
  STRATA_RETURN_IF_ERROR(db->Put("pet/cat", "awake").status());

  STRATA_ASSIGN_OR_RETURN(auto now, db->Get("pet/cat"));
  if (now) std::cout << (*now)->value << "\n";  // awake
  STRATA_ASSIGN_OR_RETURN(auto before, db->Get("pet/cat", put.revision));
  if (before) std::cout << (*before)->value << "\n";  // asleep
  return Status::Ok();
}

Status ReadMany(strata::Db* db) {
  const std::vector<std::string_view> names = {"pet/cat", "pet/owl"};
  STRATA_ASSIGN_OR_RETURN(strata::FoundRecords found, db->GetMany(names));
  for (const auto& pet : found)  // awake, missing
    std::cout << (pet ? (*pet)->value : "missing") << "\n";
  return Status::Ok();
}

Status WriteSeveral(strata::Db* db) {
  strata::WriteBatch batch;
  batch.Put("pet/dog", "out").Put("pet/fish", "fed").Delete("pet/cat");
  STRATA_RETURN_IF_ERROR(db->Write(batch).status());
  return Status::Ok();
}

Status Iterate(strata::Db* db) {
  strata::Iterator it = db->NewIterator({.prefix = "pet/"});
  for (const strata::KeyValue& kv : it) std::cout << kv.key << "\n";
  for (const strata::KeyValue& kv : it.Reversed()) std::cout << kv.key << "\n";
  for (it.Seek("pet/e"); it.Valid(); it.Next()) std::cout << it.value() << "\n";
  STRATA_RETURN_IF_ERROR(it.status());  // An error also ends a loop.
  return Status::Ok();
}

Status ReadRange(strata::Db* db) {
  STRATA_ASSIGN_OR_RETURN(auto first,
                          db->Range({.range = {"pet/a", "pet/z"}, .limit = 1}));
  for (const strata::KeyValue& kv : first) std::cout << kv.key << "\n";
  return Status::Ok();
}

Status ReadOneRevision(strata::Db* db) {
  STRATA_ASSIGN_OR_RETURN(strata::ReadView view, db->NewView());
  STRATA_RETURN_IF_ERROR(db->Put("pet/dog", "home").status());
  STRATA_ASSIGN_OR_RETURN(auto dog, view.Get("pet/dog"));
  if (dog) std::cout << (*dog)->value << "\n";  // still "out"
  return Status::Ok();
}

Status Count(strata::Db* db) {
  const auto increment = [](std::optional<std::string_view> now) {
    return std::to_string(std::stoi(std::string(now.value_or("0"))) + 1);
  };
  STRATA_RETURN_IF_ERROR(db->Update("visits", increment).status());
  return Status::Ok();
}

Status ReadHistory(strata::Db* db) {
  STRATA_ASSIGN_OR_RETURN(auto history, db->History("pet/cat", {.limit = 2}));
  for (const strata::WatchedChange& change : history) {  // newest first
    std::cout << (change.is_delete ? "deleted" : change.kv->value) << "\n";
  }
  return Status::Ok();
}

Status CatchUp(strata::Db* db) {
  STRATA_ASSIGN_OR_RETURN(strata::Revision last_seen, db->CurrentRevision());
  STRATA_RETURN_IF_ERROR(db->Increment("visits").status());

  strata::ChangeIterator changes = db->Changes({.after = last_seen});
  for (const strata::WatchedChange& change : changes) {
    std::cout << change.kv->key << "\n";
  }
  STRATA_RETURN_IF_ERROR(changes.status());
  last_seen = changes.until();

  const strata::Keys pets = strata::KeysWithPrefix("pet/");
  STRATA_ASSIGN_OR_RETURN(auto watch, db->Watch({.range = pets.range()}));
  STRATA_RETURN_IF_ERROR(db->Put("pet/fish", "fed").status());

  STRATA_ASSIGN_OR_RETURN(auto next, watch->Next(std::chrono::seconds(10)));
  if (!next) return strata::NotFoundError("no pet has changed");
  for (const strata::WatchedChange& change : next->changes) {
    std::cout << change.kv->key << " is " << change.kv->value << "\n";
    last_seen = change.kv->mod_revision;
  }
  return db->Put("last seen", std::to_string(last_seen.value())).status();
}

Status LookBack(strata::Db* db) {
  const strata::Timestamp earlier = std::chrono::system_clock::now();
  STRATA_RETURN_IF_ERROR(db->Put("pet/dog", "asleep").status());

  STRATA_ASSIGN_OR_RETURN(strata::ReadView then, db->NewViewAt(earlier));
  STRATA_ASSIGN_OR_RETURN(auto was, then.Get("pet/dog"));
  if (was) std::cout << "pet/dog was " << (*was)->value << "\n";

  auto diff = db->Diff({.prefix = "pet/", .from = then.revision()});
  for (const strata::KeyDiff& each : diff) {  // in key order
    const char* const what = !each.before  ? " added"
                             : !each.after ? " removed"
                                           : " changed";
    std::cout << each.key() << what << "\n";
  }
  STRATA_RETURN_IF_ERROR(diff.status());

  STRATA_RETURN_IF_ERROR(db->By("ann")->Delete("pet/dog").status());
  STRATA_ASSIGN_OR_RETURN(auto undone, db->Undo(earlier, {.prefix = "pet/"}));
  if (!undone.complete) std::cout << "some keys were left as they are\n";
  return db->Put("pet/dog", "home").status();
}

Status Expire(strata::Db* db) {
  STRATA_RETURN_IF_ERROR(
      db->Put("session/ann", "token", std::chrono::hours(2)).status());
  STRATA_ASSIGN_OR_RETURN(auto session, db->GetWithDeadline("session/ann"));
  if (session && session->deadline) std::cout << "expires\n";
  return Status::Ok();
}

Status Load(const std::unique_ptr<strata::Db>& db) {
  strata::BulkLoader loader(db.get());
  for (int i = 0; i < 1000; ++i) {
    STRATA_RETURN_IF_ERROR(loader.Put("row/" + std::to_string(i), "data"));
  }
  STRATA_RETURN_IF_ERROR(loader.Finish().status());
  return Status::Ok();
}

Status Compact(strata::Db* db) {
  STRATA_ASSIGN_OR_RETURN(strata::DbStats stats, db->GetStats());
  if (stats.revision - stats.oldest_revision > 10) {
    STRATA_RETURN_IF_ERROR(db->Compact(stats.revision - 10));
  }
  return Status::Ok();
}

Status Inspect(const std::string& directory) {
  STRATA_ASSIGN_OR_RETURN(auto reader,
                          strata::Db::Open(directory, {.read_only = true}));
  STRATA_RETURN_IF_ERROR(reader->Refresh());  // Shows the latest writes.
  STRATA_ASSIGN_OR_RETURN(auto dog, reader->Get("pet/dog"));
  if (dog) std::cout << (*dog)->value << "\n";
  return Status::Ok();
}

Status Run(const std::string& directory) {
  STRATA_ASSIGN_OR_RETURN(std::unique_ptr<strata::Db> db,
                          strata::Db::Open(directory));
  STRATA_RETURN_IF_ERROR(PutAndGet(db.get()));
  STRATA_RETURN_IF_ERROR(ReadMany(db.get()));
  STRATA_RETURN_IF_ERROR(WriteSeveral(db.get()));
  STRATA_RETURN_IF_ERROR(Iterate(db.get()));
  STRATA_RETURN_IF_ERROR(ReadRange(db.get()));
  STRATA_RETURN_IF_ERROR(ReadOneRevision(db.get()));
  STRATA_RETURN_IF_ERROR(Count(db.get()));
  STRATA_RETURN_IF_ERROR(ReadHistory(db.get()));
  STRATA_RETURN_IF_ERROR(CatchUp(db.get()));
  STRATA_RETURN_IF_ERROR(LookBack(db.get()));
  STRATA_RETURN_IF_ERROR(Expire(db.get()));
  STRATA_RETURN_IF_ERROR(Load(db));
  STRATA_RETURN_IF_ERROR(Compact(db.get()));
  STRATA_RETURN_IF_ERROR(Inspect(directory));
  return db->Close();
}

}  // namespace

int main(int argc, char** argv) {
  const Status status = Run(argc > 1 ? argv[1] : "strata-tour");
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
