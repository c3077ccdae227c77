#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/loop.h"
#include "node/cluster/lineage/history.h"

namespace strata::node {

// The self-description that a member sends to its peers. A value.
struct Greeting {
  uint64_t process = 0;  // random for each start
  // The process that the sender is connected to as the receiver, or 0.
  uint64_t receiver_process = 0;
  uint64_t urls = 0;  // a hash of the sender's peer URLs in its own member list
  bool has_leader = false;
  // The member that this greeting is for, if the sender knows it to be removed.
  MemberId removed = {};

  // Release 1.0 sends none of these.
  MemberId member = {};      // the sender
  uint64_t wall_millis = 0;  // its clock
  uint64_t disproved = 0;    // a forced lineage to which it does not yield
  // Its --initial-cluster has peers, but none that it knows as a member.
  bool lists_other_cluster = false;
  Term term = {};            // raft's
  LogIndex last_index = {};  // of its log
  // A process that must not run as the receiver:
  // node/cluster/members/stand_ins.h.
  uint64_t outdated_process = 0;

  History history = {};

  friend bool operator==(const Greeting&, const Greeting&) = default;
};

std::string EncodeGreeting(const Greeting& greeting);
std::optional<Greeting> DecodeGreeting(std::string_view bytes);

// How long before `greeting` its lineage was forced; zero if that is not known.
Duration AgeOfForcing(const Greeting& greeting);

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

}  // namespace strata::node
