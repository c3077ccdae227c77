#include "rpc/api/kv_write.h"

#include <string>
#include <utility>
#include <variant>

#include "node/limits/load/budgeted_reads.h"
#include "node/state/convert.h"
#include "rpc/api/encode.h"
#include "rpc/api/header.h"

namespace strata::rpc {
namespace {

// One write, from admission to its reply. Its steps run one after the other.
class KvWrite : public std::enable_shared_from_this<KvWrite> {
 public:
  KvWrite(node::Node* node, std::shared_ptr<node::ReadPool> pool,
          const node::Credentials& credentials,
          etcdserverpb::InternalRaftRequest* request, Reply reply)
      : node_(node),
        pool_(std::move(pool)),
        credentials_(credentials),
        request_(request),
        reply_(std::move(reply)) {}

  // etcd up to 3.6 drops the ranges of a transaction that another member has
  // proposed, and applies its writes even if a range fails here. So such a
  // transaction must not reach the log.
  void Start() {
    names_revision_ = request_->has_txn() && node::NamesRevision(Request());
    names_revision_ ? CatchUp() : Admit();
  }

 private:
  TxnRequest Request() const {
    if (request_->has_txn()) return node::FromProto(request_->txn());
    if (request_->has_put())
      return node::AsTxn(node::FromProto(request_->put()));
    return node::AsTxn(node::FromProto(request_->delete_range()));
  }

  // A member that lags must not judge revisions or permissions by old state.
  void CatchUp() {
    caught_up_ = true;
    node_->ReadIndex([self = shared_from_this()](const Status& status) {
      status.ok() ? self->Admit() : self->reply_(status);
    });
  }

  Status CheckAccess() const {
    ASSIGN_OR_RETURN(const node::Access access,
                     node_->auth()->AccessOf(credentials_));
    return access.Check(*request_, node_->store()->leases());
  }

  void Admit() {
    if (Status allowed = CheckAccess(); !allowed.ok()) {
      return caught_up_ ? reply_(std::move(allowed)) : CatchUp();
    }
    const auto self = shared_from_this();
    node::ReadOrRefuse(
        pool_.get(), credentials_.budget,
        [this]() -> StatusOr<std::unique_ptr<node::TxnReads>> {
          return std::make_unique<node::TxnReads>(
              *node_->store(), Request(), node::TxnReads::Purpose::kPreview);
        },
        [self](const StatusOr<TxnResult>& preview) {
          self->Previewed(preview.status());
        });
  }

  void Previewed(const Status& status) {
    // A missing key or lease is decided when the entry is applied, so that all
    // members agree.
    const bool of_put = status.code() == Code::kNotFound ||
                        status.code() == Code::kInvalidArgument;
    if (!status.ok() && (!of_put || names_revision_)) return reply_(status);
    Status named = node_->auth()->NameCaller(credentials_, request_);
    if (!named.ok()) return reply_(std::move(named));
    node_->ProposeDeferred(request_, [self = shared_from_this()](
                                         StatusOr<node::ApplyResult> result) {
      if (!result.ok()) return self->reply_(result.status());
      self->Applied(std::move(*result));
    });
  }

  void Applied(node::ApplyResult result) {
    node::DeferredResult applied;
    if (auto* deferred = std::get_if<node::DeferredResult>(&result)) {
      applied = std::move(*deferred);
    } else if (auto* txn = std::get_if<TxnResult>(&result)) {
      applied.result = std::move(*txn);
    } else if (auto* put = std::get_if<PutResult>(&result)) {
      applied.result = node::AsTxnResult(std::move(*put));
    } else {
      applied.result =
          node::AsTxnResult(std::get<DeleteRangeResult>(std::move(result)));
    }
    node::ReadAfterApply(
        pool_.get(), credentials_.budget,
        std::make_unique<node::TxnReads>(Request(), std::move(applied)),
        [self = shared_from_this()](const StatusOr<TxnResult>& all) {
          if (!all.ok()) return self->reply_(all.status());
          self->reply_(self->Encode(*all));
        });
  }

  std::string Encode(const TxnResult& result) const {
    const ResponseHeader header = CurrentHeader(node_);
    if (request_->has_txn()) return EncodeTxnResponse(header, result);
    const OpResult& only = result.responses.front();
    return request_->has_put()
               ? EncodePutResponse(header, std::get<PutResult>(only))
               : EncodeDeleteRangeResponse(header,
                                           std::get<DeleteRangeResult>(only));
  }

  node::Node* const node_;
  // Shared, because a write may be applied after its service is destroyed.
  const std::shared_ptr<node::ReadPool> pool_;
  const node::Credentials credentials_;
  etcdserverpb::InternalRaftRequest* const request_;
  const Reply reply_;
  bool names_revision_ = false;
  bool caught_up_ = false;
};

}  // namespace

void WriteWithReads(node::Node* node, std::shared_ptr<node::ReadPool> pool,
                    const node::Credentials& credentials,
                    etcdserverpb::InternalRaftRequest* request, Reply reply) {
  std::make_shared<KvWrite>(node, std::move(pool), credentials, request,
                            std::move(reply))
      ->Start();
}

}  // namespace strata::rpc
