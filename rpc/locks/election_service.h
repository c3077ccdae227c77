#pragma once

#include <vector>

#include "node/proto/election.pb.h"
#include "rpc/api/stream.h"
#include "rpc/api/unary.h"
#include "rpc/locks/claim.h"

namespace strata::rpc {

// v3electionpb.Election: the first candidate for a name leads for as long as
// its lease lasts.
class ElectionService {
 public:
  explicit ElectionService(const ClaimDeps& deps) : deps_(deps) {}

  std::vector<UnaryMethod> Methods();
  std::vector<StreamMethod> Streams();

  void Proclaim(const node::Credentials& credentials,
                v3electionpb::ProclaimRequest* request, Reply reply);
  void Leader(const node::Credentials& credentials,
              v3electionpb::LeaderRequest* request, Reply reply);
  void Resign(const node::Credentials& credentials,
              v3electionpb::ResignRequest* request, Reply reply);

 private:
  // The rest of Proclaim.
  void Put(const node::Credentials& credentials,
           v3electionpb::ProclaimRequest* request, Reply reply);

  const ClaimDeps deps_;
};

}  // namespace strata::rpc
