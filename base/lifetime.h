#pragma once

#include <memory>
#include <utility>

namespace strata {

// A member of an object whose callbacks may run after it has been destroyed or
// closed. It lets them detect that.
//
//   loop_->After(pause, lifetime_.Guard([this] { Retry(); }));
//
//   const Lifetime::Token token = lifetime_.token();
//   on_message_(message);  // may destroy this object
//   if (!token.alive()) return;
//
// It does not keep the object alive, so guarded callbacks must run, and tokens
// be read, on the thread that destroys it. Any thread may copy them.
class Lifetime {
 public:
  class Token {
   public:
    bool alive() const { return *alive_; }

   private:
    friend class Lifetime;
    explicit Token(std::shared_ptr<const bool> alive)
        : alive_(std::move(alive)) {}

    std::shared_ptr<const bool> alive_;
  };

  Lifetime() = default;
  ~Lifetime() { End(); }
  Lifetime(const Lifetime&) = delete;
  Lifetime& operator=(const Lifetime&) = delete;

  // Ends it before the destructor does: in a Close, or first in the owner's
  // destructor if that may cause callbacks.
  void End() { *alive_ = false; }
  bool alive() const { return *alive_; }
  Token token() const { return Token(alive_); }

  // Returns a callback that calls `function` unless this has ended.
  template <typename Function>
  auto Guard(Function function) const {
    return [token = token(),
            function = std::move(function)](auto&&... arguments) mutable {
      if (token.alive()) {
        function(std::forward<decltype(arguments)>(arguments)...);
      }
    };
  }

 private:
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace strata
