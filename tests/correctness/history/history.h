#pragma once

#include <cstdint>
#include <istream>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "tests/correctness/history/truth.h"
#include "tests/correctness/watch/checker.h"

namespace strata::testing {

// The calls and responses of a cluster's clients, and its members' final
// changes, as text with one record per line. Fields have no spaces; times are
// nanoseconds of one clock; `-` is an empty field.
//
//   put START END CLIENT MEMBER REVISION KEY VALUE
//   del START END CLIENT MEMBER REVISION KEY DELETED
//   cas START END CLIENT MEMBER REVISION KEY EXPECTED VALUE HELD FOUND
//   get START END CLIENT MEMBER REVISION KEY END l|s {KEY VALUE REVISION}
//   lost START END CLIENT MEMBER CODE put|del|cas|get KEY VALUE
//   try VALUE
//   watch WATCHER KEY END
//   begin WATCHER START
//   events WATCHER {put|del REVISION KEY VALUE}
//   progress WATCHER REVISION
//   shown MEMBER REVISION put|del KV_IN_HEX
//
// The outcome of a `lost` call is unknown: it may have been applied. No value
// is put twice. `try` precedes a put, whose client may be killed before it can
// record the result. `shown` has all changes of a member, in order.
class History {
 public:
  struct Call {
    std::string kind = {};
    int64_t start = 0;
    int64_t end = 0;
    std::string client = {};
    std::string member = {};
    int64_t revision = 0;
    std::vector<std::string> words = {};  // the rest of the line
    std::string line = {};
  };

  // InvalidArgument names the line that cannot be read.
  static StatusOr<History> Read(std::istream* in);

  // Returns the first violation, or "".
  std::string Check() const;

  size_t calls() const { return calls_.size(); }
  size_t lost() const { return lost_; }
  size_t watchers() const { return watchers_.size(); }
  size_t revisions() const { return revisions_; }

 private:
  struct ShownLine {
    std::string member;
    int64_t revision = 0;
    Truth::Shown change;
  };

  bool Take(const std::string& line);
  bool TakeCall(const std::string& line, std::vector<std::string> words);
  bool TakeWatch(const std::vector<std::string>& words);
  bool TakeShown(const std::vector<std::string>& words);
  void CheckAskedFor(const ShownLine& shown, Truth* truth) const;
  void ShowAll(Truth* truth) const;
  void CheckCalls(Truth* truth) const;
  void CheckWatches(Truth* truth) const;

  std::vector<Call> calls_;
  std::set<std::string> values_;  // that any client tried to put
  std::map<std::string, WatchLog> watchers_;
  std::map<std::string, std::vector<ShownLine>> shown_;  // by member
  size_t lost_ = 0;
  size_t revisions_ = 0;
};

}  // namespace strata::testing
