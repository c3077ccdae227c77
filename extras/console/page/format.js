// Numbers for people.

export const whole = (value) => Math.round(Number(value)).toLocaleString('en');

const short = (value) => value >= 100 ? value.toFixed(0) :
    value >= 10 ? value.toFixed(1) : value.toFixed(2);

export function count(value) {
  if (value === null || Number.isNaN(value)) return '–';
  if (value >= 1e9) return short(value / 1e9) + ' G';
  if (value >= 1e6) return short(value / 1e6) + ' M';
  if (value >= 1e4) return short(value / 1e3) + ' k';
  return Number.isInteger(value) ? whole(value) : value >= 100 ? value.toFixed(0) : value.toFixed(1);
}

export function size(bytes) {
  if (bytes === null || Number.isNaN(bytes)) return '–';
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let unit = 0;
  while (bytes >= 1024 && unit + 1 < units.length) {
    bytes /= 1024;
    ++unit;
  }
  return (unit === 0 ? Math.round(bytes) : short(bytes)) + ' ' + units[unit];
}

// Of seconds that something took.
export function took(seconds) {
  if (seconds === null || Number.isNaN(seconds)) return '–';
  if (seconds < 1e-3) return short(seconds * 1e6) + ' µs';
  if (seconds < 1) return short(seconds * 1e3) + ' ms';
  return short(seconds) + ' s';
}

export function percent(part) {
  if (part === null) return '–';
  return part > 0 && part < 0.001 ? '< 0.1 %' : (part * 100).toFixed(1) + ' %';
}

// Of seconds that are left: "1 h 05 min".
export function span(seconds) {
  seconds = Math.max(0, Math.round(seconds));
  const two = (value) => String(value).padStart(2, '0');
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min ${two(seconds % 60)} s`;
  if (seconds < 86400) return `${Math.floor(seconds / 3600)} h ${two(Math.floor(seconds / 60) % 60)} min`;
  return `${Math.floor(seconds / 86400)} d ${Math.floor(seconds / 3600) % 24} h`;
}

export const clock = (date) => date.toTimeString().slice(0, 8);

// "2026-03-01 14:00:05 +0100"
export function dateAndTime(date) {
  const day = [date.getFullYear(), date.getMonth() + 1, date.getDate()];
  return `${day.map((part) => String(part).padStart(2, '0')).join('-')} ${clock(date)} ` +
      date.toTimeString().slice(12, 17);
}

// The time, after the date unless that is today.
export function moment(date) {
  if (date.toDateString() === new Date().toDateString()) return clock(date);
  return `${date.toLocaleDateString('en', {month: 'short', day: 'numeric'})} ${clock(date)}`;
}
