#include "library/db/author.h"

#include <memory>
#include <type_traits>

#include "base/status.h"
#include "engine/stamp.h"
#include "library/db/forwarding_db.h"

namespace strata {
namespace {

class AuthoredDb final : public api::ForwardingDb<AuthoredDb, Db>,
                         public api::Authorship {
 public:
  AuthoredDb(Db* db, std::string_view name)
      : Authorship{db, std::string(name)} {}

  // The writes of their callbacks must not inherit the name.
  StatusOr<ShrinkProgress> Shrink(
      std::function<bool(const ShrinkProgress&)> progress) override {
    return inner->Shrink(std::move(progress));
  }
  StatusOr<EraseResult> EraseCompacted(const EraseWatch& progress) override {
    return inner->EraseCompacted(progress);
  }
  StatusOr<EraseResult> Purge(const PurgeRequest& request,
                              const EraseWatch& progress) override {
    return inner->Purge(request, progress);
  }

  Status Close() override { return Status::Ok(); }
  bool closed() const override { return inner->closed(); }

  // For ForwardingDb.
  template <typename Body>
  std::invoke_result_t<Body, Db&> Forward(api::CallKind kind,
                                          const Body& body) const {
    if (kind != api::CallKind::kWrite) return body(*inner);
    RETURN_IF_ERROR(engine::CheckAuthor(author));
    const api::AuthorScope scope(&author);
    return body(*inner);
  }

 private:
  Db* ForwardsTo(std::string* /*prefix*/) override { return inner; }
};

}  // namespace

std::unique_ptr<Db> Db::By(std::string_view author) {
  return std::make_unique<AuthoredDb>(this, author);
}

}  // namespace strata
