<?php
// Sessions of PHP, and Laravel's locks and limiter, through two nodes.

declare(strict_types=1);

use Illuminate\Cache\{RateLimiter, RedisStore, Repository};
use Illuminate\Redis\RedisManager;

error_reporting(E_ALL & ~E_DEPRECATED);
require 'Illuminate/autoload.php';

function check(bool $holds): void
{
    $holds or throw new Exception('it does not hold');
}

function manager(string $port): RedisManager
{
    $connection = ['host' => '127.0.0.1', 'port' => $port, 'database' => 1];
    return new RedisManager(null, 'phpredis', ['default' => $connection]);
}

$ports = array_slice($argv, 1, 2);
[$one, $two] = array_map(
    fn (string $port): Repository => new Repository(new RedisStore(manager($port))),
    $ports,
);

ini_set('session.save_handler', 'redis');
ini_set('redis.session.locking_enabled', '1');
foreach ($ports as $visits => $port) {
    session_save_path("tcp://127.0.0.1:$port?database=1");
    session_id('visitor');
    session_start();
    check(($_SESSION['visits'] ?? 0) === $visits && count(manager($port)->keys('*_LOCK')) === 1);
    $_SESSION['visits'] = $visits + 1;
    session_write_close();
    check(manager($port)->keys('*_LOCK') === []);
}
echo "sessions with locks work\n";

$lock = $one->lock('job', 30);
check($lock->get() && !$two->lock('job', 30)->get()
    && $lock->release() && $two->lock('job', 30)->get());
echo "Laravel's cache lock works\n";

$attempt = fn (int $nth): bool => (new RateLimiter($nth % 2 ? $one : $two))
    ->attempt('login', 3, fn (): bool => true);
check(count(array_filter(range(1, 10), $attempt)) === 3);
$throttled = fn (int $nth): bool => manager($ports[$nth % 2])
    ->throttle('mail')->allow(3)->every(600)->block(0)
    ->then(fn (): bool => true, fn (): bool => false);
check(count(array_filter(range(1, 10), $throttled)) === 3);
echo "Laravel's RateLimiter and throttle work\n";
