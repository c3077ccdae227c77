#include "rpc/proxy/certificate.h"

#include "rpc/net/tls.h"

namespace strata::proxy {

Status CheckNamesNobody(Env* env, const std::string& file) {
  ASSIGN_OR_RETURN(const std::string name, ReadCommonName(env, file));
  if (name.empty()) return Status::Ok();
  return InvalidArgumentError("cert has non empty Common Name (" + name +
                              "): " + file);
}

}  // namespace strata::proxy
