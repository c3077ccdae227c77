#include "cmd/utl/advice.h"

#include <algorithm>

#include "base/bytes.h"

namespace strata::utl {
namespace {

std::string Decimal(LogIndex index) { return std::to_string(index.value()); }
std::string Decimal(Revision revision) {
  return std::to_string(revision.value());
}

std::string StateText(int slot, const StateFacts& state) {
  return "meta " + std::to_string(slot) + " points to transaction " +
         std::to_string(state.transaction) + ", an intact tree at revision " +
         Decimal(state.revision) + ", with the log applied up to entry " +
         Decimal(state.applied);
}

// Advises copying an intact state out of a damaged file.
void AdviseState(const Facts& facts, int slot, std::vector<Advice>* all) {
  const StateFacts& state = facts.db.states[slot];
  if (facts.db.whole() || !state.whole() || slot != facts.db.newest) return;
  Advice advice;
  advice.action = "stratautl db copy --out NEW " + facts.db.path +
                  ", then replace the file with NEW";
  advice.why = StateText(slot, state);
  if (facts.log.GoesOnFrom(state.applied)) {
    advice.why += "; the log has all later changes, up to entry " +
                  Decimal(facts.log.last_index);
    advice.loses = "nothing";
    all->insert(all->begin(), std::move(advice));
    return;
  }
  advice.loses = "any changes after that revision";
  all->push_back(std::move(advice));
}

// The damage is in files that a start does not need.
void AdviseStart(const Facts& facts, std::vector<Advice>* all) {
  if (facts.rebuilds_log) {
    all->push_back({.action = "open the store, or start the member",
                    .why = "the log was not synced when its writer ended, and "
                           "a start rebuilds it from the db file",
                    .loses = "only the writes that were never synced"});
    return;
  }
  if (!facts.starts) return;
  std::string files;
  for (const std::string& file : facts.bad_snap_files) {
    files += (files.empty() ? "move away " : ", ") + file;
  }
  all->push_back(
      {.action = (files.empty() ? "" : files + ", then ") + "start the member",
       .why = "a trial start succeeded without the damaged data",
       .loses = "nothing"});
}

// A log that still has its first entry can rebuild the db file.
void AdviseReplay(const Facts& facts, std::vector<Advice>* all) {
  if ((facts.db.whole() && facts.start_fault.empty()) || !facts.log.whole() ||
      facts.log.first_index != LogIndex(1) || facts.log.restored ||
      facts.db.is_leveldb) {
    return;
  }
  std::string files = facts.db.path;
  for (const auto* list : {&facts.snap_files, &facts.bad_snap_files}) {
    for (const std::string& file : *list) files += ", " + file;
  }
  all->push_back({.action = "move away " + files + ", then start the member",
                  .why = "the log has every entry from the first to " +
                         Decimal(facts.log.last_index) +
                         ", so the member rebuilds the db file at startup",
                  .loses = "nothing"});
}

void AdviseOtherMembers(const Facts& facts, std::vector<Advice>* all) {
  if (facts.others.empty()) return;
  std::string names;
  for (const snapshot::MemberRecord& member : facts.others) {
    names += (names.empty() ? "" : ", ") +
             (member.name.empty() ? HexId(member.id.value()) : member.name);
    if (!member.peer_urls.empty()) names += " (" + member.peer_urls[0] + ")";
  }
  const bool known = facts.self != MemberId();
  const std::string add =
      "add the member again with member add, and start it with an empty data "
      "directory";
  const auto other_voters =
      std::ranges::count(facts.others, false,
                         &snapshot::MemberRecord::is_learner) -
      (known ? 0 : 1);
  Advice advice{
      .action =
          "etcdctl member remove " +
          (known ? HexId(facts.self.value()) : "ID (see etcdctl member list)") +
          ", " + add,
      .why = "the member then receives all data from the leader; the " +
             std::string(known ? "others" : "members") + " are " + names,
      .loses =
          "nothing, provided that a majority of the other members is running"};
  if (other_voters < 1) return;  // learners cannot elect a leader
  if (other_voters == 1) {
    advice.action +=
        "; if the other voter has no quorum for that, restart it once with "
        "--force-new-cluster instead of the removal";
    advice.loses = "nothing that the other voter knows to be committed";
  }
  all->push_back(std::move(advice));
}

// The db file is intact, but the member cannot start with the other files.
void AdviseDbAlone(const Facts& facts, std::vector<Advice>* all) {
  if (!facts.db.whole() || facts.starts ||
      (facts.log.whole() && facts.start_fault.empty())) {
    return;
  }
  const StateFacts& state = facts.db.states[facts.db.newest];
  all->push_back(
      {.action = std::string(facts.others.empty()
                                 ? ""
                                 : "only if the other members are lost too, "
                                   "because it creates a new cluster: ") +
                 "cp " + facts.db.path +
                 " COPY, then etcdctl snapshot restore COPY "
                 "--skip-hash-check --data-dir NEW",
       .why = "the db file is intact at revision " + Decimal(state.revision) +
              ", with the log applied up to entry " + Decimal(state.applied),
       .loses =
           "the changes in the log after entry " + Decimal(state.applied)});
}

// A LevelDB cannot be restored from until it is a db file.
void AdviseConvert(const Facts& facts, std::vector<Advice>* all) {
  if (!facts.db.is_leveldb) return;
  all->push_back(
      {.action = "copy the data directory, run stratautl db convert --to btree "
                 "on the copy, and run db advice on the result",
       .why = facts.db.path + " has not been examined",
       .loses = "nothing yet"});
}

void AdviseBackups(const Facts& facts, std::vector<Advice>* all) {
  std::vector<BackupFacts> good;
  std::copy_if(facts.backups.begin(), facts.backups.end(),
               std::back_inserter(good),
               [](const BackupFacts& backup) { return backup.fault.empty(); });
  if (good.empty()) return;
  const BackupFacts& best = *std::max_element(
      good.begin(), good.end(),
      [](const auto& a, const auto& b) { return a.revision < b.revision; });
  all->push_back(
      {.action = "stratautl snapshot restore " + best.path +
                 " --data-dir NEW --bump-revision 1000000000 --mark-compacted, "
                 "with each member's --name and --initial flags",
       .why = "it is the newest of " + std::to_string(good.size()) +
              " intact snapshots, at revision " + std::to_string(best.revision),
       .loses = "all changes after revision " + std::to_string(best.revision)});
}

// The last resort: dump the records that are still readable.
void AdviseDump(const Facts& facts, std::vector<Advice>* all) {
  if (facts.db.whole() || facts.db.newest < 0) return;
  const StateFacts& state = facts.db.states[facts.db.newest];
  if (state.faults == 0) return;
  all->push_back(
      {.action = "stratautl db dump -w json " + facts.db.path +
                 ", and write the recovered records to a new store",
       .why = std::to_string(state.records) + " records can still be read",
       .loses = "the records on damaged pages, and all history"});
}

}  // namespace

std::vector<Advice> Advise(const Facts& facts) {
  std::vector<Advice> all;
  if (facts.whole()) return all;
  if (facts.copies_shared_log) {
    all.push_back(
        {.action = "move the data directory away, and start the instance with "
                   "an empty one",
         .why = "the directory is only a copy of a replication log",
         .loses = "nothing, provided that the log's database is intact"});
    AdviseDump(facts, &all);
    return all;
  }
  AdviseStart(facts, &all);
  AdviseReplay(facts, &all);
  AdviseOtherMembers(facts, &all);
  AdviseDbAlone(facts, &all);
  AdviseConvert(facts, &all);
  for (int slot = 0; slot < 2; ++slot) AdviseState(facts, slot, &all);
  AdviseBackups(facts, &all);
  AdviseDump(facts, &all);
  return all;
}

}  // namespace strata::utl
