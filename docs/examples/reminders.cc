// A reminder service that survives the loss of a machine. Type "10 tea" into
// any instance, and ten seconds later every running instance prints "due: tea".
// An elected leader fires each reminder, exactly once.
//
//   reminders DIRECTORY                         one process
//   reminders DIRECTORY NAME NAME=PEER_URL...   one of several
#include <strata/db.h>
#include <strata/election.h>
#include <strata/member.h>
#include <strata/txn.h>

#include <chrono>
#include <cstdint>
#include <iostream>
#include <memory>
#include <sstream>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

namespace {

using namespace std::chrono_literals;

// The only function that knows whether the store is replicated.
strata::StatusOr<std::unique_ptr<strata::Db>> Open(
    const std::vector<std::string>& args) {
  if (args.size() == 1) return strata::Db::Open(args[0]);
  strata::MemberOptions options = {.name = args[1]};
  for (size_t i = 2; i < args.size(); ++i) {
    const size_t equals = args[i].find('=');
    options.peers[args[i].substr(0, equals)] = args[i].substr(equals + 1);
  }
  auto member = strata::Member::Start(args[0], options);
  if (!member.ok()) return member.status();
  return std::unique_ptr<strata::Db>(std::move(member).value());
}

// Keys are "due/<milliseconds since 1970>/<text>", so they sort by time.
std::string KeyAt(std::chrono::seconds from_now) {
  const auto time = std::chrono::system_clock::now() + from_now;
  return "due/" + std::to_string(time.time_since_epoch() / 1ms) + "/";
}

void Print(const std::string& line) { std::cout << line + "\n" << std::flush; }

// Waits to be elected, and then fires reminders by deleting them, until this
// instance is replaced or a call fails.
strata::Status Lead(const std::stop_token& stop, strata::Db* db) {
  strata::SessionKeeper keeper;
  auto session = strata::Session::Open(db, &keeper, {.ttl_seconds = 3});
  if (!session.ok()) return session.status();
  strata::Election election(**session, "leader");
  const std::stop_callback cancel(stop, [&] { election.Stop(); });
  if (strata::Status won = election.Campaign(""); !won.ok()) return won;
  Print("leading");
  for (; election.leads() && !stop.stop_requested();
       std::this_thread::sleep_for(100ms)) {
    const std::string now = KeyAt(0s);
    const auto due = db->Range({.range = {"due/", now}, .limit = 1});
    if (!due.ok()) return due.status();
    if (due->empty()) continue;
    // A leader that was paused and replaced fails this condition.
    const auto fired = strata::Txn()
                           .If(election.StillLeads())
                           .Then(strata::Delete({.range = {"due/", now}}))
                           .Commit(db);
    if (!fired.ok()) return fired.status();
  }
  return (*session)->Close();
}

// The watch continues when the leader changes, and misses nothing.
void PrintDue(const std::stop_token& stop, strata::WatchReader* watch) {
  const std::stop_callback cancel(stop, [&] { watch->Stop(); });
  while (!stop.stop_requested()) {
    const auto next = watch->Next(strata::kForever);
    if (!next.ok()) return Print(next.ToString());
    if (!next->has_value()) continue;
    for (const strata::WatchedChange& change : (*next)->changes) {
      const std::string key(change.kv->key);
      Print("due: " + key.substr(key.find('/', 4) + 1));
    }
  }
}

std::string Add(strata::Db* db, const std::string& line) {
  std::istringstream words(line);
  int32_t seconds = 0;
  std::string text;
  if (!std::getline(words >> seconds >> std::ws, text) || seconds < 0) {
    return "type a number of seconds and a text, such as: 10 tea";
  }
  const auto put = db->Put(KeyAt(std::chrono::seconds(seconds)) + text, "");
  return put.ok() ? "added: " + text : put.ToString();
}

strata::Status Run(const std::vector<std::string>& args) {
  const auto opened = Open(args);
  if (!opened.ok()) return opened.status();
  strata::Db* const db = opened->get();
  // In a cluster this succeeds once a majority is running.
  auto now = db->CurrentRevision();
  for (; now.status().code() == strata::Code::kUnavailable;
       now = db->CurrentRevision()) {
    Print("waiting: " + now.ToString());
  }
  if (!now.ok()) return now.status();
  const auto watch =
      db->Watch({.range = {"due/", "due0"}, .start = *now + 1, .no_put = true});
  if (!watch.ok()) return watch.status();
  Print("ready");

  const std::jthread printer(PrintDue, watch->get());
  const std::jthread candidate([db](const std::stop_token& stop) {
    for (; !stop.stop_requested(); std::this_thread::sleep_for(100ms)) {
      const strata::Status status = Lead(stop, db);
      if (!stop.stop_requested()) Print("not leading: " + status.ToString());
    }
  });
  for (std::string line; std::getline(std::cin, line);) Print(Add(db, line));
  return strata::Status::Ok();
}

}  // namespace

int main(int argc, char** argv) {
  const strata::Status status =
      argc > 1 ? Run({argv + 1, argv + argc})
               : strata::InvalidArgumentError(
                     "usage: reminders DIRECTORY [NAME NAME=PEER_URL...]");
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
