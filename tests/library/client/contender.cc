// Contends for a lock or for leadership, in tests where etcdctl is another
// contender:
//
//   contender ENDPOINT turns NAME COUNT DIRECTORY
//       locks NAME COUNT times, and creates and removes DIRECTORY each time;
//       if it already exists, mutual exclusion was violated
//   contender ENDPOINT hold NAME SECONDS
//       locks NAME with a lease of SECONDS, and prints "held" and "lost";
//       exits at the end of its input
//   contender ENDPOINT lead NAME VALUE
//       prints "leads"; exits at the end of its input
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <thread>
#include <vector>

#include "base/status.h"
#include "strata/client.h"
#include "strata/election.h"
#include "strata/lock.h"

namespace strata {
namespace {

void Say(const char* word) {
  std::puts(word);
  std::fflush(stdout);
}

void AwaitEndOfInput() {
  while (std::getchar() != EOF) {
  }
}

int TakeTurns(const Session& session, const std::string& name, int count,
              const std::string& directory) {
  for (int i = 0; i < count; ++i) {
    NamedLock lock(session, name);
    CHECK_OK(lock.Lock());
    if (!std::filesystem::create_directory(directory)) {
      Say("not alone");
      return 1;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
    std::filesystem::remove(directory);
    CHECK_OK(lock.Unlock());
  }
  return 0;
}

int Run(const std::vector<std::string>& words) {
  const auto client = Client::Connect(words[0]);
  CHECK_OK(client);
  const std::string& task = words[1];
  const std::string& name = words[2];
  SessionKeeper keeper;
  const auto session =
      Session::Open(client->get(), &keeper,
                    {.ttl_seconds = task == "hold" ? std::stoi(words[3]) : 60,
                     .on_lost = [] { Say("lost"); }});
  CHECK_OK(session);
  int result = 0;
  if (task == "turns") {
    result = TakeTurns(**session, name, std::stoi(words[3]), words[4]);
  } else if (task == "hold") {
    NamedLock lock(**session, name);
    CHECK_OK(lock.Lock());
    Say("held");
    AwaitEndOfInput();
  } else {
    Election election(**session, name);
    CHECK_OK(election.Campaign(words[3]));
    Say("leads");
    AwaitEndOfInput();
  }
  CHECK_OK((*session)->Close());
  return result;
}

}  // namespace
}  // namespace strata

int main(int argc, char** argv) {
  return strata::Run(std::vector<std::string>(argv + 1, argv + argc));
}
