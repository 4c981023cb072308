// Line icons on a 16 by 16 grid.
const ring = (x: number, y: number, r: number) =>
  `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`;

const PATHS = {
  overview: "M1.5 8.5h3L6.5 3l3 10 2-4.5h3",
  topics: "M8 2l6 3-6 3-6-3zM2 8l6 3 6-3M2 11l6 3 6-3",
  groups: `${ring(6, 5, 2.5)}M1.5 13.5a4.5 4 0 0 1 9 0M11 2.8a2.5 2.5 0 0 1 0 4.4M12.5 10a4 4 0 0 1 2 3.5`,
  schemas: "M6 2.5H4.5v4L2.5 8l2 1.5v4H6M10 2.5h1.5v4l2 1.5-2 1.5v4H10",
  transactions: "M2 5h11.5L11 2.5M14 11H2.5L5 13.5",
  security: "M8 1.5l5.5 2V8c0 3-2.5 5.5-5.5 6.5C5 13.5 2.5 11 2.5 8V3.5zM5.8 8l1.6 1.6 3-3.2",
  cluster: "M2 2.5h12V7H2zM2 9h12v4.5H2zM4.5 4.75h.1M4.5 11.25h.1",
  mqtt: "M3 13h.1M3 8a5 5 0 0 1 5 5M3 3a10 10 0 0 1 10 10",
  search: `${ring(7, 7, 4.5)}M10.5 10.5L14 14`,
  filter: "M2 4h12M4.5 8h7M6.5 12h3",
  plus: "M8 3v10M3 8h10",
  close: "M4 4l8 8M12 4l-8 8",
  check: "M3 8.5L6.5 12 13 4.5",
  left: "M10 3.5L5.5 8l4.5 4.5",
  right: "M6 3.5L10.5 8 6 12.5",
  down: "M3.5 6L8 10.5 12.5 6",
  edit: "M2.5 13.5l.7-3.2L11 2.5 13.5 5l-7.8 7.8zM9.5 4L12 6.5",
  trash: "M2.5 4h11M6 4V2h4v2M4 4l.6 10h6.8L12 4M6.75 7v4M9.25 7v4",
  copy: "M5.5 5.5H14V14H5.5zM10.5 3.5V2H2v8.5h1.5",
  link: "M6.5 9.5l3-3M7 4.5l1.3-1.3a3.2 3.2 0 0 1 4.5 4.5L11.5 9M9 11.5l-1.3 1.3a3.2 3.2 0 0 1-4.5-4.5L4.5 7",
  download: "M8 2v8M4.5 7L8 10.5 11.5 7M2.5 13.5h11",
  send: "M14 2L9.5 14 7 9 2 6.5zM7 9l7-7",
  refresh: "M13.5 8a5.5 5.5 0 1 1-1.8-4.1L13.5 5.5M13.5 2v3.5H10",
  play: "M4.5 2.5L13 8l-8.5 5.5z",
  pause: "M5.5 3v10M10.5 3v10",
  alert: "M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.1",
  info: `${ring(8, 8, 6.25)}M8 7.5V11M8 5v.1`,
  lock: "M3 7h10v7H3zM5 7V5a3 3 0 0 1 6 0v2",
  empty: "M2 9l2-6h8l2 6v4H2zM2 9h3.5l1 1.5h3l1-1.5H14",
  user: `${ring(8, 5, 2.75)}M3 14a5 4 0 0 1 10 0`,
  signOut: "M6.5 2.5h-4v11h4M6.5 8H14M11 5l3 3-3 3",
  keyboard: "M1.5 3.5h13v9h-13zM4.5 6.5h.1M8 6.5h.1M11.5 6.5h.1M5 9.75h6",
  system: "M2 3h12v8H2zM5.5 14h5M8 11v3",
  light: `${ring(8, 8, 2.75)}M8 1.5v1M8 13.5v1M1.5 8h1M13.5 8h1M3.4 3.4l.7.7M11.9 11.9l.7.7M3.4 12.6l.7-.7M11.9 4.1l.7-.7`,
  dark: "M13.5 9.5A5.8 5.8 0 1 1 6.5 2.5a5 5 0 0 0 7 7z",
};

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
