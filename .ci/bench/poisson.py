"""Exact intervals and tests for counts of events in a known time."""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass

LEVEL = 0.05
"""The significance level. Each tail of a test or an interval has half of it."""


@dataclass(frozen=True)
class Count:
    hits: int = 0
    seconds: float = 0


Pairs = Sequence[tuple[Count, Count]]
"""The counts of the same kinds of events under two conditions."""


def solve(increasing: Callable[[float], float], target: float) -> float:
    """Returns the positive argument at which a function reaches `target`."""
    low, high = -20.0, 20.0
    for _ in range(28):
        middle = (low + high) / 2
        low, high = (middle, high) if increasing(math.exp(middle)) < target else (low, middle)
    return math.exp(low)


def at_least(hits: int, mean: float) -> float:
    return 1 - sum(math.exp(k * math.log(mean) - mean - math.lgamma(k + 1)) for k in range(hits))


def interval(hits: int) -> tuple[float, float]:
    """Returns Garwood's interval for the mean of a Poisson distribution."""
    low = solve(lambda mean: at_least(hits, mean), LEVEL / 2) if hits else 0
    return low, solve(lambda mean: at_least(hits + 1, mean), 1 - LEVEL / 2)


def informative(pairs: Pairs) -> Pairs:
    return [(first, second) for first, second in pairs if first.seconds and second.seconds and first.hits + second.hits]


def distribution(pairs: Pairs, ratio: float) -> list[float]:
    """Returns the distribution of the hits under the first condition, given the total of each pair.

    If the first rate is `ratio` times the second, that is a sum of one binomial variable for each pair.
    """
    masses = [1.0]
    for first, second in pairs:
        share = ratio * first.seconds / (ratio * first.seconds + second.seconds)
        for _ in range(first.hits + second.hits):
            masses = [a * (1 - share) + b * share for a, b in zip([*masses, 0], [0, *masses], strict=True)]
    return masses


def p_value(pairs: Pairs) -> float:
    """Tests whether the two rates of every pair are equal. It doubles the smaller tail of the conditional test."""
    pairs = informative(pairs)
    masses, hits = distribution(pairs, 1), sum(first.hits for first, _ in pairs)
    return min(1, 2 * sum(masses[: hits + 1]), 2 * sum(masses[hits:]))


def rate_ratio(pairs: Pairs) -> tuple[float, float, float] | None:
    """Returns the conditional maximum-likelihood estimate of a common ratio of the rates, and its interval."""
    pairs = informative(pairs)
    if not pairs:
        return None
    hits, others = sum(first.hits for first, _ in pairs), sum(second.hits for _, second in pairs)

    def expected(ratio: float) -> float:
        return sum((a.hits + b.hits) * ratio * a.seconds / (ratio * a.seconds + b.seconds) for a, b in pairs)

    low = solve(lambda ratio: sum(distribution(pairs, ratio)[hits:]), LEVEL / 2) if hits else 0
    if not others:
        return math.inf, low, math.inf
    high = solve(lambda ratio: sum(distribution(pairs, ratio)[hits + 1 :]), 1 - LEVEL / 2)
    return solve(expected, hits) if hits else 0, low, high


def sign_test(wins: int, losses: int) -> float:
    return p_value([(Count(wins, 1), Count(losses, 1))])
