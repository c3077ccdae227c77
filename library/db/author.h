#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "strata/db.h"

// Carries the name of Db::By to the Db that encodes a write. The name travels
// with the thread, so it passes through every wrapper, including a user's own.
namespace strata::api {

// Null outside a call of a Db from By.
inline thread_local const std::string* current_author = nullptr;

// Names the author for one call. The first name wins, which is the last By's.
class AuthorScope {
 public:
  explicit AuthorScope(const std::string* name) : outer_(current_author) {
    if (outer_ == nullptr) current_author = name;
  }
  ~AuthorScope() { current_author = outer_; }
  AuthorScope(const AuthorScope&) = delete;
  AuthorScope& operator=(const AuthorScope&) = delete;

 private:
  const std::string* const outer_;
};

// Takes the name for one write, so that the writes of a logger or a signal
// handler that runs inside it do not inherit it.
class TakenAuthor {
 public:
  TakenAuthor() : name_(std::exchange(current_author, nullptr)) {}
  ~TakenAuthor() {
    if (name_ != nullptr) current_author = name_;
  }
  TakenAuthor(const TakenAuthor&) = delete;
  TakenAuthor& operator=(const TakenAuthor&) = delete;

  std::string_view name() const {
    return name_ != nullptr ? std::string_view(*name_) : std::string_view();
  }
  // Overwrites the author of a request message, which may be a reused one.
  void SetIn(auto* message) const {
    if (name_ == nullptr) return message->clear_strata_by();
    message->set_strata_by(*name_);
  }

 private:
  const std::string* const name_;
};

// A base of the Db from By, for the calls that only its inner Db has.
struct Authorship {
  Db* const inner;
  const std::string author;
};

}  // namespace strata::api
