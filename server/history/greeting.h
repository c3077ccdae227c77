#ifndef STRATA_SERVER_HISTORY_GREETING_H_
#define STRATA_SERVER_HISTORY_GREETING_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/history/history.h"

namespace strata::server {

// The self-description that a member sends to its peers. A value.
struct Greeting {
  uint64_t process = 0;  // random for each start
  // The process that the sender is connected to at the receiver's URLs, or 0.
  uint64_t receiver_process = 0;
  uint64_t urls = 0;  // a hash of the sender's peer URLs in its own member list
  bool has_leader = false;
  // The member that this greeting is for, if the sender knows it to be removed.
  MemberId removed = {};
  History history = {};

  friend bool operator==(const Greeting&, const Greeting&) = default;
};

std::string EncodeGreeting(const Greeting& greeting);
std::optional<Greeting> DecodeGreeting(std::string_view bytes);

enum class Relation {
  kSame,      // one has applied a prefix of the other's log
  kUnproven,  // only comparing their keys can decide
  kForeign,
};

// Judges the greetings that two members have for each other. Symmetric.
Relation Relate(const Greeting& a, const Greeting& b);

// Whether `leader` has begun its term at an entry that `follower` has applied
// in an earlier term. They are foreign once the leader commits that entry.
bool Overwrites(const History& leader, const History& follower);

}  // namespace strata::server

#endif  // STRATA_SERVER_HISTORY_GREETING_H_
