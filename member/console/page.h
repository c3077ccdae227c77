#ifndef STRATA_MEMBER_CONSOLE_PAGE_H_
#define STRATA_MEMBER_CONSOLE_PAGE_H_

#include <vector>

#include "rpc/http/handler.h"

namespace strata::console {

// The files of member/console/page, which are part of the program: /console is
// index.html, the others are below it. They say to the browser that they load
// nothing from elsewhere, run no script but their own, and make no HTML of
// text.
std::vector<rpc::HttpRoute> PageRoutes();

}  // namespace strata::console

#endif  // STRATA_MEMBER_CONSOLE_PAGE_H_
