#ifndef STRATA_RECIPES_ELECTION_H_
#define STRATA_RECIPES_ELECTION_H_

// Kept for existing programs. New code includes <strata/election.h>.
#include "base/mutex.h"
#include "recipes/queue_place.h"
#include "recipes/session.h"
#include "strata/election.h"

#endif  // STRATA_RECIPES_ELECTION_H_
