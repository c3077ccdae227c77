#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/types.h"
#include "raft/message.h"
#include "tests/correctness/sim/member.h"
#include "tests/correctness/sim/workload.h"

namespace strata::sim {

// Records a run for display: members and their terms, messages, client requests
// and faults. Keeps the newest of each kind.
class Timeline {
 public:
  void Message(const raft::Message& message, Time sent, Time received);
  void Operation(const Workload::Operation& operation);
  void Fault(Time time, const std::string& line);
  // Samples the member's state. Call it often.
  void State(Time time, Member* member);

  // Returns a self-contained page.
  std::string Html(const std::string& title) const;

 private:
  struct Sent {
    Time sent;
    Time received;
    MemberId from;
    MemberId to;
    raft::MessageType type;
    uint64_t term;
    std::string text;
  };
  struct Was {
    Time since;
    std::string state;
    uint64_t term = 0;

    bool SameAs(const Was& other) const {
      return state == other.state && term == other.term;
    }
  };
  struct Lane {
    std::string name;
    std::deque<Was> states;
  };

  std::deque<Sent> messages_;
  std::deque<Workload::Operation> operations_;
  std::deque<std::pair<Time, std::string>> faults_;
  std::map<MemberId, Lane> lanes_;
  Time end_{};
};

}  // namespace strata::sim
