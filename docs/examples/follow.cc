// Prints the keys under "jobs/" and then each change to them, without missing
// one, even if members fail.
//
//   follow http://10.0.0.1:2379 http://10.0.0.2:2379
#include <strata/client.h>

#include <chrono>
#include <iostream>

namespace {

using strata::Revision;
using strata::Status;

constexpr strata::KeyRange kJobs = {.key = "jobs/", .end = "jobs0"};

// Returns the revision that it has read.
strata::StatusOr<Revision> ReadAll(strata::Db* db) {
  strata::Iterator jobs = db->NewIterator({.prefix = "jobs/"});
  for (const strata::KeyValue& job : jobs) {
    std::cout << job.key << " is " << job.value << std::endl;
  }
  STRATA_RETURN_IF_ERROR(jobs.status());
  return jobs.revision();
}

// Runs until "jobs/last" is written.
Status Follow(strata::Db* db) {
  STRATA_ASSIGN_OR_RETURN(Revision seen, ReadAll(db));
  for (;;) {
    STRATA_ASSIGN_OR_RETURN(const auto watch,
                            db->Watch({.range = kJobs, .start = seen + 1}));
    for (;;) {
      const auto next = watch->Next(std::chrono::seconds(10));
      if (!next.ok() && watch->compact_revision() > Revision()) {
        // The next changes have been compacted, so start again.
        STRATA_ASSIGN_OR_RETURN(seen, ReadAll(db));
        break;
      }
      if (!next.ok()) return next.status();
      if (!next->has_value()) continue;  // timed out
      for (const strata::WatchedChange& change : (*next)->changes) {
        std::cout << change.kv->key << " became " << change.kv->value
                  << std::endl;
        if (change.kv->key == "jobs/last") return Status::Ok();
      }
    }
  }
}

}  // namespace

int main(int argc, char** argv) {
  strata::ClientOptions options;
  options.endpoints.assign(argv + 1, argv + argc);
  auto db = strata::Client::Connect(options);
  if (!db.ok()) {
    std::cerr << db.status() << "\n";
    return 1;
  }
  const Status followed = Follow(db->get());
  if (!followed.ok()) std::cerr << followed << "\n";
  return followed.ok() ? 0 : 1;
}
